// The header and times work in the admin site as on every page.

import { showLocalTimes } from "./local_times.js";
import { closeMenusOnLeave } from "./menus.js";
import { switchTheme } from "./theme.js";

showLocalTimes(document);
closeMenusOnLeave();
switchTheme();
