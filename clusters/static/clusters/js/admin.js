// The header works in the admin site as on every page.

import { closeMenusOnLeave } from "./menus.js";
import { switchTheme } from "./theme.js";

closeMenusOnLeave();
switchTheme();
