/** Shows a caller's input in an error. */

interface Quoting {
  readonly mark?: '"' | "'" | "";
  /** The longest text that is shown. By default, one short of a relay's token. */
  readonly max?: number;
}

/**
 * Quotes a short text, and gives only the length of a longer one. Not even its start is shown, since
 * it may be a URL, an invitation code or a kit's words, passed in the wrong place.
 */
export function quotedInput(input: unknown, { mark = '"', max = 31 }: Quoting = {}): string {
  if (typeof input !== "string") {
    const isPlain = input === null || ["number", "boolean", "undefined"].includes(typeof input);
    return isPlain ? String(input) : `<${Array.isArray(input) ? "list" : typeof input}>`;
  }
  if (input.length > max) return `<${input.length} characters>`;
  return mark + JSON.stringify(input).slice(1, -1) + mark;
}
