/** What a contract costs the compiler beside its inline form: the choreography, its generated files and its actions. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { generate } from "../../codegen/index.ts";
import { above, costOfProject } from "./type-cost.ts";
import type { CompilerVersion } from "./type-cost.ts";

type Form = "inline" | "contract";

const imports = `import { z } from "zod";
import { choreography, event, one } from "../../dsl/index.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
`;

/** Instantiations above a file with the same imports. */
export function contractCosts(
  folder: string,
  version: CompilerVersion,
  length: number,
): Record<Form, number> {
  const costOf = (name: string, files: Readonly<Record<string, string>>) => {
    mkdirSync(join(folder, name), { recursive: true });
    for (const [file, text] of Object.entries(files)) writeFileSync(join(folder, name, file), text);
    const [refusal] = generate({ cwd: join(folder, name) }).refused;
    if (refusal !== undefined) throw refusal;
    return costOfProject(folder, version, [name], true);
  };
  const base = costOf("imports", { "main.ts": imports });
  const of = (form: Form): number =>
    above(base, costOf(form, filesOf(form, length))).instantiations;
  return { inline: of("inline"), contract: of("contract") };
}

/** Two roles take turns, and each message is computed from the one before. */
function filesOf(form: Form, length: number): Readonly<Record<string, string>> {
  const steps = Array.from({ length }, (_, i) => ({
    label: `Step${i}`,
    by: i % 2 === 0 ? "left" : "right",
    action: i === 0 ? "() => ({ count: 0 })" : `({ Step${i - 1}: { count } }) => ({ count })`,
  }));
  const schema = "z.object({ count: z.int() })";
  const events = steps.map(
    ({ label }) => `export const ${label} = event("${label}", ${schema}, "device");`,
  );
  const chain = steps.map(({ label, by, action }) => {
    const message = form === "inline" ? `event: ${label}, payload: ${action}` : `schema: ${schema}`;
    return `.broadcast("${label}", { by: "${by}", ${message} })`;
  });
  const passed = (role: string): string =>
    steps
      .flatMap(({ label, by, action }) => (by === role ? `${label}: ${action}` : []))
      .join(",\n");
  const actions = `actions: { left: { ${passed("left")} }, right: { ${passed("right")} } }`;
  const session = steps.map(({ label }) => label).join(" . ");
  return {
    "choreography.ts": `${imports}${form === "inline" ? events.join("\n") : ""}
export const talk = choreography("talk", { roles: { left: one, right: one }, session: "${session}", within: 1 })
${chain.join("\n")}
.returns("Step0");`,
    "main.ts": `${imports}import { talk } from "./generated/talk.protocol.ts";
await fleet().play(talk, { participants: { left: "a", right: "b" }, ${form === "contract" ? actions : ""} });`,
  };
}
