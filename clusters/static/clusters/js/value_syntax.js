// Checks and formats JSON and YAML. Numbers, escapes and comments stay as they were written.

import { parseAllDocuments } from "../vendor/codemirror/codemirror.min.js";
import { indentJson } from "./json_layout.js";

// The failsafe schema reads every scalar as text, so `010` and `no` are written back unchanged.
function parseYaml(text) {
  const documents = parseAllDocuments(text, { schema: "failsafe", resolveKnownTags: false });
  const error = documents.flatMap((each) => each.errors)[0];
  if (error) throw new SyntaxError(error.message.split(":\n")[0]);
  return documents;
}

function formatYaml(text) {
  const formatted = parseYaml(text).map((each) => each.toString({ lineWidth: 0 })).join("") || text;
  // A template such as {{ name }} is valid YAML with another meaning.
  const essence = (each) => each.replaceAll("{{", "\0").replace(/\s+/g, "");
  if (essence(formatted) !== essence(text)) return null;
  return text.endsWith("\n") ? formatted : formatted.replace(/\n$/, "");
}

// Each function throws if the text is not valid. `format` returns null if it would change more
// than whitespace.
export const SYNTAXES = {
  json: { check: JSON.parse, format: indentJson },
  yaml: { check: parseYaml, format: formatYaml },
};
