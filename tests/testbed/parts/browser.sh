# Debian's Chromium, headless, and a Chinese font.

up_browser() {
  need_packages chromium-headless-shell fonts-dejavu-core fonts-wqy-zenhei
  # Debian serves only its current build, so the version cannot be pinned.
  say "found Chromium $(dpkg-query --show --showformat='${Version}' chromium-headless-shell)"
}
