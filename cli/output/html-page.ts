/** Pages that the package brings: each one file, which needs no network and has no way to one. */
import { readFileSync } from "node:fs";

/** What browsers are told to keep the page to. */
const policy =
  "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; worker-src blob:";

/**
 * @param name of its script and its styles, as the build makes them
 * @param scripts run before its own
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

/** No text of the code ends the element that it stands in: the other spelling means the same. */
function scriptOf(code: string): string {
  return `<script>${code.replaceAll(/<(?=\/script|!--)/gi, String.raw`\x3c`)}</script>`;
}
