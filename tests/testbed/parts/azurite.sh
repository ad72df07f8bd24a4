# Azurite, an emulator of Azure Blob Storage, from npm. The test that needs it starts it.

up_azurite() {
  local home=$bed/azurite pins=("$here"/azurite/package{,-lock}.json)
  if fresh "$home/.built" "$(fingerprint "${pins[@]}")"; then return; fi
  say "npm ci azurite"
  rm -rf "$home"
  mkdir -p "$home"
  cp "${pins[@]}" "$home"
  (cd "$home" && outside npm ci --ignore-scripts --no-audit --no-fund >"$bed/log/azurite.log" 2>&1) ||
    die "npm ci failed: $(tail -n 3 "$bed/log/azurite.log")"
  fingerprint "${pins[@]}" >"$home/.built"
}
