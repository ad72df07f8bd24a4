// Entry point of every page: marks JavaScript as available and starts the shared behaviors.

import { updateAges } from "./ages.js";
import { loadConnectDrawer } from "./connect_drawer.js";
import { enableCopyButtons } from "./copy.js";
import { rememberExampleChoice } from "./example_choice.js";
import { issueCertificates } from "./issue_certificate.js";
import { pollForUpdates, watchOutages } from "./live.js";
import { enterLocalTimes, showLocalTimes } from "./local_times.js";
import { showNewestLines } from "./logs.js";
import { closeMenusOnLeave } from "./menus.js";
import { submitOnce } from "./submit_once.js";
import { enableSwitcher } from "./switcher.js";
import { switchTheme } from "./theme.js";

document.documentElement.classList.add("scripted");
updateAges();
showLocalTimes(document);
enterLocalTimes();
enableCopyButtons();
showNewestLines();
closeMenusOnLeave();
switchTheme();
enableSwitcher();
loadConnectDrawer();
rememberExampleChoice();
issueCertificates();
submitOnce();
pollForUpdates();
watchOutages();
// The server does not know the anchor to return to after a switch of the language.
document.addEventListener("submit", ({ target, submitter }) => {
  const next = submitter?.name === "language" && target.elements.next;
  if (next) next.value = next.value.split("#")[0] + location.hash;
});
