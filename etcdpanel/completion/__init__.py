"""Shell completion. A key press loads neither Django nor the application."""
