"""Members' metrics: parsing, samples and downsampling."""
