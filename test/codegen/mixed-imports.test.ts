/** A file may import some of the language's names from the package's root, and others from `dsl`. */
import { expect, it, onTestFinished } from "vitest";
import { workbench } from "./workbench.ts";

const [ROOT, DSL] = ["aura-choreography", "aura-choreography/dsl"];

async function scriptsOf(opener: string, others: string): Promise<readonly string[]> {
  const bench = workbench();
  onTestFinished(() => bench.close());
  bench.write(
    "choreography.ts",
    `import { choreography } from "${opener}";
    import { everyone, many, one, type } from "${others}";
    import { Abort, Ask, ask, count } from "./parts.ts";
    export const poll = choreography("poll", {
      roles: { asker: one, voter: many },
      session: "Ask . Count",
      params: type<{ question: string }>(),
      abort: Abort,
    })
      .broadcast("Ask", { by: "asker", event: Ask, payload: ask, within: 5 })
      .local("Count", { at: everyone, action: count })
      .returns("Count");`,
  );
  expect(await bench.aura("generate", "choreography.ts")).toMatchObject({ code: 0, errors: [] });
  return bench.list("generated").map((name) => bench.read(`generated/${name}`));
}

it.each([
  [ROOT, DSL],
  [DSL, ROOT],
])("generates the same with choreography from %s and the rest from %s", async (opener, others) => {
  const scripts = await scriptsOf(opener, others);
  expect(scripts.length).toBeGreaterThan(2);
  expect(scripts).toEqual(await scriptsOf(DSL, DSL));
});
