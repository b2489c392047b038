/** Counts the compiler's work on trials, since a generic type can be costly before any scripts are given. */
import ts from "typescript-5.9";
import { expect, test } from "vitest";

/** About three times the present count. Projecting an unknown choreography takes over two million. */
const MAX_INSTANTIATIONS = 400_000;

test("the types of cheaters project no unknown choreography", { timeout: 240_000 }, () => {
  const checked = ["runtime/simulator/cheaters-type.ts", "test/types/trial.test-d.ts"];
  const program = ts.createProgram(checked, {
    strict: true,
    noEmit: true,
    allowImportingTsExtensions: true,
    module: ts.ModuleKind.NodeNext,
    target: ts.ScriptTarget.ESNext,
  });
  for (const file of checked) program.getSemanticDiagnostics(program.getSourceFile(file));
  expect(program.getInstantiationCount()).toBeGreaterThan(10_000);
  expect(program.getInstantiationCount()).toBeLessThan(MAX_INSTANTIATIONS);
});
