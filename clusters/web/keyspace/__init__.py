"""The Keys tab: browse, watch and change the keys of a cluster."""
