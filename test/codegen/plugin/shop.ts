/** A small project with a page and a server, for the tests of the bundler plugin. */
import { realpathSync } from "node:fs";
import { onTestFinished } from "vitest";
import { workbench } from "../workbench.ts";
import type { Workbench } from "../workbench.ts";

/** The line of `deal` that a test breaks. */
export const stepLine = 7;

export function deal({ within = "20s", to = "customer", name = "deal" } = {}): string {
  return `import { choreography, event, one, type } from "aura-choreography/dsl";
import { floor } from "./pricing.ts";
import { Cents } from "./schemas.ts";
export const Quoted = event("Quoted", Cents, "device");
export const Left = event("Left", Cents, "device");
export const ${name} = choreography("${name}", { roles: { customer: one, shop: one }, session: "Quote", params: type<{}>(), abort: Left })
  .send("Quote", { by: "shop", to: "${to}", event: Quoted, payload: () => floor(), within: "${within}" })
  .returns("Quote");
`;
}

export function schemas(field = "cents"): string {
  return `export const Cents = { field: "${field}" };\n`;
}

export const server = `import { serve } from "aura-choreography/server";
import { deal } from "./generated/deal.protocol.ts";
serve(deal, { role: "shop" });
`;

/** Stands in for the package in bundles: the plugin reads sources and runs none. */
const language = `export const event = (name, schema) => ({ name, schema });
export const passedAction = () => {};
`;

/** The project has no generated files, and its page imports the whole protocol. */
export function shop(files: Readonly<Record<string, string>> = {}): Workbench {
  const bench = workbench();
  onTestFinished(() => bench.close());
  const all = {
    "package.json": '{ "type": "module" }',
    "index.html": '<body><script type="module" src="/src/page.ts"></script></body>',
    "src/page.ts": `import { deal } from "./generated/deal.protocol.ts";
document.body.textContent = JSON.stringify(deal);
`,
    "src/terms.ts": deal(),
    "src/pricing.ts": "export const floor = () => ({ cents: 731 });\n",
    "src/schemas.ts": schemas(),
    "node_modules/aura-choreography/package.json":
      '{ "name": "aura-choreography", "type": "module", "exports": { "./dsl": "./dsl.js" } }',
    "node_modules/aura-choreography/dsl.js": language,
    ...files,
  };
  for (const [path, text] of Object.entries(all)) bench.write(path, text);
  return { ...bench, folder: realpathSync(bench.folder) };
}
