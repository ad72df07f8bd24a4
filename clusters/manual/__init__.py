"""The manual: the Markdown files of `docs/` as HTML pages, and a search of them."""
