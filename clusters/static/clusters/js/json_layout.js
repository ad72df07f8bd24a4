// Changes the whitespace between the tokens of JSON, and nothing else.

const TOKEN = /([ \t\r\n]*)("[^"\\]*(?:\\.[^"\\]*)*"|[[\]{},:]|[^[\]{},:\s]+)/g;
// Indenting deeply nested JSON multiplies its size.
const MAX_LENGTH = 8 * 1024 ** 2;

const tokenize = (text) => Array.from(text.trimEnd().matchAll(TOKEN), ([, gap, token]) => ({ gap, token }));
const opens = (token) => token === "{" || token === "[";
const closes = (token) => token === "}" || token === "]";

// Only objects and arrays have a layout.
export function isJson(text) {
  try {
    return JSON.parse(text) instanceof Object;
  } catch {
    return false;
  }
}

export const isOneLineJson = (text) => isJson(text) && !text.trim().includes("\n");

// Indents like `example`, or by two spaces. Throws if the text is not valid.
export function indentJson(text, example = "") {
  JSON.parse(text);
  const unit = /^\s*[[{]\n([ \t]+)/.exec(example)?.[1] ?? "  ";
  let [result, previous, depth] = ["", "", 0];
  for (const { token } of tokenize(text)) {
    depth += opens(previous) - closes(token);
    if (previous === "," || opens(previous) !== closes(token)) result += `\n${unit.repeat(depth)}`;
    result += previous === ":" ? ` ${token}` : token;
    if (result.length > MAX_LENGTH) return text;
    previous = token;
  }
  return text.endsWith("\n") ? `${result}\n` : result;
}

// Names the kind of gap before a token.
function place(tokens, index) {
  const [previous, token] = [tokens[index - 1]?.token, tokens[index].token];
  if (previous === "," || previous === ":") return previous;
  if (opens(previous)) return closes(token) ? "empty" : previous;
  return `before ${token}`;
}

// Spaces the text like `original`: as its gap at the same position, or else as its first gap of the
// same kind. Text that is not JSON stays as it is.
export function restoreLayout(text, original) {
  if (!isJson(text)) return text;
  const [old, now] = [tokenize(original), tokenize(text)];
  const shift = old.length - now.length;
  const first = now.findIndex(({ token }, index) => token !== old[index]?.token);
  if (first < 0) return original;
  const usual = new Map(old.map(({ gap }, index) => [place(old, index), gap]).reverse());
  for (const [kind, like] of [",:", ":,"]) usual.set(kind, usual.get(kind) ?? usual.get(like));
  const parts = now.map(({ token }, index) => {
    const [kind, at] = [place(now, index), index <= first ? index : index + shift];
    return (old[at] && place(old, at) === kind ? old[at].gap : (usual.get(kind) ?? "")) + token;
  });
  return parts.join("") + original.slice(original.trimEnd().length);
}
