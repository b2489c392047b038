/**
 * Assembles the package's self-contained HTML pages. Each is a single file that cannot access the
 * network.
 */
import { readFileSync } from "node:fs";

/** The pages' Content Security Policy, which blocks all network access. */
const policy =
  "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; worker-src blob:";

/**
 * Returns a page's HTML with its script and styles inlined.
 * @param name the path of the built script and stylesheet, without an extension
 * @param scripts code to run before the page's own script
 */
export function pageOf(
  name: "explorer/browser/main" | "pages/receipt",
  scripts: readonly string[] = [],
): string {
  const part = (kind: string): string =>
    readFileSync(new URL(`../${name}.${kind}`, import.meta.url), "utf8").trimEnd();
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<style>${part("css")}</style>
<body>${[...scripts, part("js")].map(scriptOf).join("\n")}</body>
</html>
`;
}

/**
 * Wraps code in a script element, escaping `</script` and `<!--` so that the code cannot close the
 * element.
 */
function scriptOf(code: string): string {
  return `<script>${code.replaceAll(/<(?=\/script|!--)/gi, String.raw`\x3c`)}</script>`;
}
