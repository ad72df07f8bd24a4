// Fetches page fragments, and shows a notice when the connection is lost.

export function showLost(isLost) {
  document.getElementById("connection").hidden = !isLost;
}

// Returns the response text, or null on failure. Reloads the page after a redirect (to the
// login page) or a 404.
export async function fetchFragment(address, options = {}) {
  try {
    const response = await fetch(address, { signal: AbortSignal.timeout(15000), ...options });
    const text = await response.text();
    if (response.redirected || response.status === 404) {
      location.reload();
      return null;
    }
    showLost(!response.ok);
    return response.ok ? text : null;
  } catch (error) {
    if (error.name !== "AbortError") showLost(true);
    return null;
  }
}

export function fragmentUrl(more = {}) {
  const address = new URL(location.href);
  address.hash = "";
  for (const [name, value] of Object.entries({ part: "live", ...more })) {
    address.searchParams.set(name, value);
  }
  return address;
}
