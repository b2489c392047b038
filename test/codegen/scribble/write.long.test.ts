/** A choreography written for its author to fill in. */
import { fileURLToPath } from "node:url";
import { Project } from "ts-morph";
import { describe, expect, it } from "vitest";
import { readScribble } from "../../../codegen/scribble/read-scribble.ts";
import { compileScribble } from "../../../codegen/compile.ts";
import { event } from "../../../dsl/index.ts";
import { nothing } from "../../../runtime/schema.ts";
import { writeChoreography } from "../../../codegen/scribble/write-choreography.ts";
import { payloads, twoBuyer, written } from "./corpus.ts";
import { file, read } from "./reading.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));

describe("a written choreography", () => {
  it("declares payloads, events and answers, and has the whole chain: two buyers", async () => {
    await expect(writeChoreography(read(twoBuyer))).toMatchFileSnapshot("golden/two-buyer.ts.txt");
  });

  it("has schemas in its steps and no functions, as a contract", async () => {
    const text = writeChoreography(read(twoBuyer), { contract: true });
    await expect(text).toMatchFileSnapshot("golden/two-buyer-contract.ts.txt");
  });

  it("has a type and a schema for every kind of payload", async () => {
    await expect(writeChoreography(read(payloads))).toMatchFileSnapshot("golden/payloads.ts.txt");
  });

  it("names no device where nothing is to be answered", () => {
    const text = writeChoreography(read("protocol P(role A, role B) { m() from A to B; }"));
    expect(text).not.toContain("Answers");
    expect(text).not.toContain("device: type");
  });

  it("takes the language and the schemas from the modules that it is told", () => {
    const [first] = readScribble("protocol P(role A, role B) { m() from A to B; }", file);
    const modules = { languageModule: "../dsl/index.ts", schemaModule: "../runtime/schema.ts" };
    const text = first && writeChoreography(first, modules);
    expect(text).toContain(
      'import { choreography, event, one, type } from "../dsl/index.ts";\n' +
        'import { abortPayload, nothing } from "../runtime/schema.ts";\n',
    );
  });

  it("lets no name of another language out of its comment", () => {
    const text = writeChoreography(
      read(
        `type <x> "a */ evil() /*" from "f" as T; protocol P(role A, role B) { m(T) from A to B; }`,
      ),
    );
    expect(text).toContain('/** The Scribble type T, "a * / evil() /*": fill in its fields');
  });

  it.each(["Long".repeat(14), "Long".repeat(80), "CommitSnapshot", "S1"])(
    "makes distinct and legal names of %s",
    (name) => {
      const source = `protocol ${name}(role ${name}, role ${name}_) {
        ${name}() from ${name} to ${name}_; ${name}() from ${name}_ to ${name};
      }`;
      const { problems } = compileScribble(source, "p.scr");
      expect(problems).toEqual([]);
      const { global, events } = read(source);
      const names = [global.abort.text, ...events.map((each) => each.name)];
      expect(new Set(names.map((each) => event(each, nothing, "device").name)).size).toBe(3);
      for (const role of Object.keys(global.roles))
        expect(`${global.name}.${role}.ts`.length).toBeLessThan(255);
    },
  );

  it("type-checks as it is", () => {
    const project = new Project({
      tsConfigFilePath: `${root}/tsconfig.json`,
      skipAddingFilesFromTsConfig: true,
    });
    const modules = {
      languageModule: "../../../dsl/index.ts",
      schemaModule: "../../../runtime/schema.ts",
    };
    for (const [index, text] of written.entries()) {
      const source = project.createSourceFile(
        `${root}/test/codegen/scribble/written${index}.ts`,
        writeChoreography(read(text), modules),
      );
      expect(source.getPreEmitDiagnostics().map((each) => each.getMessageText())).toEqual([]);
    }
  });
});
