/** Commit points in the model checker: the runtime's rule holds, and a role that does not wait for one is caught. */
import { expect, it, onTestFinished, vi } from "vitest";
import { UndoRule } from "../../../runtime/verify/undo-rule.ts";
import { verify } from "../../../runtime/verify/verify.ts";
import { hear } from "../scripts.ts";
import { end, script, write } from "./scripts.ts";

const effect = { once: true, undo: () => undefined };
const scripts = {
  hotel: script("stay", "hotel", [
    Object.assign(write("Room"), effect),
    hear("Paid", "bank"),
    write("Key"),
    end,
  ]),
  bank: script("stay", "bank", [
    hear("Room", "hotel"),
    Object.assign(write("Paid"), effect, { commits: true }),
    hear("Key", "hotel"),
    end,
  ]),
};

it.each([{}, { server: ["hotel"] }, { server: ["bank"] }, { server: ["hotel", "bank"] }])(
  "holds with %o",
  (rule) => {
    const { counterexamples, isExhaustive } = verify(scripts, {
      devices: {},
      faults: 1,
      timeouts: "any",
      ...rule,
    });
    expect([counterexamples, isExhaustive]).toEqual([[], true]);
  },
);

it.each([{}, { server: ["bank"] }])("catches a role that undoes at once, with %o", (rule) => {
  const waits = vi.spyOn(UndoRule.prototype, "awaitsCommitAt").mockReturnValue(false);
  onTestFinished(() => waits.mockRestore());
  const { counterexamples } = verify(scripts, { devices: {}, faults: 0, timeouts: "any", ...rule });
  expect(counterexamples.map(({ property }) => property)).toEqual(["final"]);
  expect(counterexamples[0]?.steps).toContain("bank writes Paid");
});
