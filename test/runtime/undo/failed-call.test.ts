/** The orphans of an optional call that has failed are reported at once, although the caller still runs. */
import { expect, it } from "vitest";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { tryBooking } from "../../fixtures/protocols/saga/generated/try-booking.protocol.ts";
import type { Script } from "../../../dsl/projection/script.ts";

/** The script with other options at each step that has an `undo`. */
function changed<S extends Script>(script: S, change: (node: object) => object): S {
  const steps = script.steps.map((node) => {
    if (node.instruction === "RunSubProtocol")
      return { ...node, script: changed(node.script, change) };
    return "undo" in node ? change(node) : node;
  });
  return { ...script, steps };
}

function withoutUndo(node: object) {
  return Object.fromEntries(Object.entries(node).filter(([name]) => name !== "undo"));
}

function book(step: string) {
  if (step === "Pay") throw new Error("no reply");
  return step;
}

it.each([
  ["Hold answered", withoutUndo],
  ["Pay threw", (node: object) => ({ ...node, retry: { attempts: 2 } })],
])("reports that %s, and not again after a restart", async (orphan, change) => {
  const scripts = { ...tryBooking.scripts, agency: changed(tryBooking.scripts.agency, change) };
  const devices = fleet("agency", "hotel");
  let isAway = true;
  const saw = () => (isAway ? new Promise<never>(() => undefined) : undefined);
  const { runs } = await devices.start(
    { ...tryBooking, scripts },
    {
      participants: { agency: "agency", hotel: "hotel" },
      inputs: () => ({ book, saw, cancel: () => undefined }),
      actionTimeout: 0,
    },
  );
  const reported = () => runs.agency.orphans.map(({ step, status }) => `${step} ${status}`);
  await devices.skip("1m");
  expect(reported()).toEqual([orphan]);
  isAway = false;
  await devices.restart("agency");
  await runs.agency.result;
  await devices.skip("1h");
  expect(reported()).toEqual([orphan]);
});

it("undoes the earlier steps although the call's last action never answers", async () => {
  const undone: string[] = [];
  const never = new Promise<never>(() => undefined);
  const devices = fleet("agency", "hotel");
  await devices.start(tryBooking, {
    participants: { agency: "agency", hotel: "hotel" },
    inputs: () => ({
      book: (step: string) => (step === "Pay" ? never : step),
      saw: () => never,
      cancel: (step: string) => void undone.push(step),
    }),
    actionTimeout: 0,
  });
  await devices.skip("2m");
  expect(undone).toEqual(["Room", "Hold"]);
});
