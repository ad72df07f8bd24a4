# Debian's Chromium, headless, and a Chinese font.

up_browser() {
  need_packages chromium-headless-shell fonts-dejavu-core fonts-wqy-zenhei
}
