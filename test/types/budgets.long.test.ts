import { expect, it } from "vitest";
import { checkTypeBudgets } from "../bench/type-budgets.ts";

it("the types stay within test/bench/type-budgets.json", { timeout: 480_000 }, () => {
  const lines: string[] = [];
  const isWithin = checkTypeBudgets(false, (line) => lines.push(line));
  expect(isWithin, `${lines.join("\n")}\n`).toBe(true);
});
