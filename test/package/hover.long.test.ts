/** The hover text of the package's exports and of the chain's verbs. test/docs.test.ts checks the examples. Reads dist/. */
import { expect, it } from "vitest";
import { readApi } from "../compat/tools/declarations.ts";
import { tieredExports } from "../compat/tools/tiers.ts";
import { openEditor } from "../messages/editor.ts";
import type { HoverText } from "../messages/editor.ts";
import { sampled } from "../seed.ts";

const editor = openEditor("test/package/hovered.ts", { isBuilt: true });

/** A generated protocol, a renamed export, and a type with a value's name. */
const SPECIAL = new Set(["dkdProtocol", "signingProtocol", "AbortDkdSession"]);
const reported = tieredExports(await readApi());
const exported = [
  ...new Set([
    ...reported.filter(({ name, tier }) => tier === "everyday" || SPECIAL.has(name)),
    ...sampled(40, reported),
  ]),
];

/** Each export is imported as `x0`, `x1` and so on, so that all tests share one set of modules. */
const imports = exported.map(({ entry, name }, index) => {
  return `import { ${name} as x${index} } from "aura-choreography${entry.slice(1)}";\n`;
});
const prelude = `${imports.join("")}
import { Home, choreography, event, one } from "aura-choreography";
import { connect } from "aura-choreography/client";
import { secret, text } from "aura-choreography/runtime/schema";
import { serve } from "aura-choreography/server";
import { fleet } from "aura-choreography/testing";
const chain = choreography("a", { roles: { b: one }, session: "C" });
`;

/** The hover text at the `|` of each statement. */
function hoverAt(statements: readonly string[]): readonly HoverText[] {
  let text = prelude;
  const offsets = statements.map((statement) => {
    const at = text.length + statement.indexOf("|");
    text += `${statement.replace("|", "")};\n`;
    return at;
  });
  return editor.hover(text, offsets);
}

/** A name that is both a type and a value shows the tags of both declarations. */
function tiersIn({ tags }: HoverText): readonly string[] {
  return [...new Set(tags.filter((tag) => tag.startsWith("@tier")))];
}

it("shows each export's tier, and describes the everyday ones", () => {
  const offsets = exported.map((_, index) => prelude.indexOf(` x${index} `) + 1);
  const shown = editor.hover(prelude, offsets);
  const labels = exported.map(({ entry, name }) => `${entry} ${name}`);
  expect(labels).toContain("./protocols dkdProtocol");
  expect(shown.map((hover, index) => [labels[index], ...tiersIn(hover)].join(" "))).toEqual(
    exported.map(({ tier }, index) => `${labels[index]} @tier ${tier}`),
  );
  expect(
    exported.filter(({ tier }, index) => tier === "everyday" && shown[index]?.description === ""),
  ).toEqual([]);
});

it("shows the tier at a call of each overload", () => {
  const calls = [
    '|event("A", text(), "device")',
    '|event("A", secret(text()), "device")',
    '|fleet("ann")',
  ];
  expect(hoverAt(calls).map(tiersIn)).toEqual(calls.map(() => ["@tier everyday"]));
});

it("shows an example of each verb and each host", () => {
  const verbs = editor.offers(`${prelude}chain.|`).filter((name) => /^\w/.test(name));
  expect(verbs).toEqual(expect.arrayContaining(["send", "choice", "returns"]));
  const uses = [
    ...verbs.map((verb) => `chain.|${verb}()`),
    ...["choreography", "serve", "connect", "fleet"].map((name) => `|${name}()`),
    "|Home.open()",
  ];
  const shown = hoverAt(uses);
  const withoutExample = uses.filter((use, index) => {
    const tags = shown[index]?.tags ?? [];
    // A member such as `loop` only names the verb to use in its place.
    if (shown[index]?.description.startsWith("Not a verb") === true) return false;
    const [, call = use] = /\|([\w.]+\()/.exec(use) ?? [];
    return !tags.some((tag) => tag.startsWith("@example") && tag.includes(call));
  });
  expect(withoutExample).toEqual([]);
});
