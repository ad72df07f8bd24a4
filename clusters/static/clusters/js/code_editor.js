// Replaces a textarea with CodeMirror, and shows the changes to the stored value below it. The
// textarea stays the form's field.

import * as cm from "../vendor/codemirror/codemirror.min.js";
import { indentJson, isJson, isOneLineJson, restoreLayout } from "./json_layout.js";
import { SYNTAXES } from "./value_syntax.js";

const LANGUAGES = { text: [], json: cm.jsonLanguage, yaml: cm.yamlLanguage };
const PAUSE_MS = 250;

const highlighting = cm.HighlightStyle.define([
  { tag: cm.tags.propertyName, color: "var(--accent)" },
  { tag: cm.tags.string, color: "var(--good)" },
  { tag: [cm.tags.number, cm.tags.bool, cm.tags.null], color: "var(--warn)" },
  { tag: cm.tags.comment, color: "var(--soft)" },
]);

const theme = cm.EditorView.theme({
  "&": { maxHeight: "60vh", border: "1px solid var(--line-strong)", borderRadius: "var(--radius-small)", overflow: "hidden" },
  "&.cm-focused": { outline: "2px solid var(--accent)" },
  ".cm-scroller": { fontFamily: "var(--mono)", fontSize: "var(--small)", lineHeight: "1.55" },
  ".cm-content": { caretColor: "var(--ink) !important" },
  ".cm-content[contenteditable=true]": { minHeight: "10rem" },
  ".cm-gutters": { background: "var(--sunken)", color: "var(--soft)", border: "none" },
  ".cm-collapsedLines": { background: "var(--sunken) !important", color: "var(--soft) !important" },
  ".cm-deletedChunk": { background: "var(--bad-wash) !important" },
  ".cm-changedLine": { background: "var(--good-wash) !important" },
});

// Left to the browser, dictated text loses line breaks, and replacing lines adds inline styles.
const exactInput = cm.EditorView.domEventHandlers({
  beforeinput(event, view) {
    if (event.inputType !== "insertText" || !event.data) return false;
    // The editor learns of a new selection only some time later.
    const [range] = event.getTargetRanges();
    const { from, to } = range
      ? { from: view.posAtDOM(range.startContainer, range.startOffset), to: view.posAtDOM(range.endContainer, range.endOffset) }
      : view.state.selection.main;
    if (from === to && !event.data.includes("\n")) return false;
    const insert = view.state.toText(event.data);
    const selection = { anchor: from + insert.length };
    view.dispatch({ changes: { from, to, insert }, selection, userEvent: "input.type", scrollIntoView: true });
    return true;
  },
});

// In a shadow root CodeMirror adopts its styles, so the CSP need not allow a <style> element.
function createView(doc, label, extensions, place) {
  const host = document.createElement("div");
  const root = host.attachShadow({ mode: "open" });
  place(host);
  const attributes = cm.EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" });
  const shared = [theme, attributes, cm.lineNumbers(), cm.highlightSpecialChars(), cm.EditorView.lineWrapping];
  return new cm.EditorView({ doc, root, parent: root, extensions: [shared, extensions] });
}

// Indents JSON that is on one line. Returns the text whose layout is to be saved, if there is one.
function indentDraft(textarea, stored) {
  // On a slow connection, the user may already have typed.
  if (textarea.value !== textarea.defaultValue) return undefined;
  // A refused draft with a syntax error is still indented.
  const original = isJson(textarea.value) ? textarea.value : stored;
  if (!isOneLineJson(original)) return undefined;
  if (original === textarea.value) {
    textarea.value = indentJson(original, stored);
    textarea.setSelectionRange(0, 0);
  }
  return original;
}

// Returns a function that gives the text to save.
export function enableCodeEditor(textarea) {
  const part = (name) => document.getElementById(`editor-${name}`);
  const { syntax, sayChanges, sayUnchanged, sayInvalid, sayKept } = part("tools").dataset;
  const stored = document.getElementById("stored-value")?.textContent;
  const original = indentDraft(textarea, stored);
  const compared = original && isOneLineJson(stored) ? indentJson(stored) : stored;
  const label = textarea.labels[0];
  const language = new cm.Compartment();
  let timer = 0;
  let diff = null;

  const editor = createView(textarea.value, label.textContent, [
    language.of([]),
    cm.syntaxHighlighting(highlighting),
    cm.bracketMatching(),
    exactInput,
    cm.history(),
    cm.keymap.of([...cm.defaultKeymap, ...cm.historyKeymap]),
    cm.EditorView.updateListener.of(({ docChanged, state }) => {
      if (!docChanged) return;
      textarea.value = state.doc.toString();
      textarea.dispatchEvent(new Event("input"));
      clearTimeout(timer);
      timer = setTimeout(review, PAUSE_MS);
    }),
  ], (host) => textarea.before(host));

  // Returns the result of the current syntax's `check` or `format`, or shows its error.
  function run(name) {
    const chosen = part("syntax").value;
    part("status").textContent = textarea.validationMessage;
    try {
      return textarea.value ? SYNTAXES[chosen]?.[name](textarea.value, stored) : undefined;
    } catch (error) {
      part("status").textContent = sayInvalid.replace("{syntax}", chosen.toUpperCase()).replace("{why}", () => error.message);
      return undefined;
    }
  }

  function review() {
    run("check");
    diff?.root.host.remove();
    diff?.destroy();
    diff = null;
    part("changes").hidden = compared === undefined || compared === textarea.value;
    if (part("changes").hidden) return;
    diff = createView(textarea.value, sayChanges, [
      cm.EditorView.editable.of(false),
      cm.EditorState.phrases.of({ "$ unchanged lines": sayUnchanged }),
      cm.unifiedMergeView({ original: compared, mergeControls: false, collapseUnchanged: {}, diffConfig: { timeout: PAUSE_MS } }),
    ], (host) => part("changes").append(host));
  }

  function chooseSyntax() {
    editor.dispatch({ effects: language.reconfigure(LANGUAGES[part("syntax").value]) });
    part("format").disabled = part("syntax").value === "text";
    review();
  }

  part("syntax").value = syntax;
  part("syntax").addEventListener("change", chooseSyntax);
  part("format").addEventListener("click", () => {
    const insert = run("format");
    if (insert === null) part("status").textContent = sayKept;
    else if (insert !== undefined) editor.dispatch({ changes: { from: 0, to: editor.state.doc.length, insert } });
  });
  label.removeAttribute("for");
  label.addEventListener("click", () => editor.focus());
  // On a slow connection, the user may already be typing in the textarea.
  const hadFocus = document.activeElement === textarea;
  if (hadFocus) editor.dispatch({ selection: { anchor: textarea.selectionStart, head: textarea.selectionEnd } });
  textarea.hidden = true;
  part("tools").hidden = false;
  part("style").hidden = !original;
  chooseSyntax();
  if (hadFocus || textarea.autofocus) editor.focus();
  return () => (original && !part("style").control.checked ? restoreLayout(textarea.value, original) : textarea.value);
}
