import { expect, it } from "vitest";
import { Scene } from "./scene.ts";

/** The laptop asks for a lock just after the phone has crashed in a change. `undefined` if the change takes fewer writes. */
async function refusalAfter(writes: number): Promise<unknown> {
  const w = await Scene.create(["laptop", "phone"], ["bob"]);
  w.crash("phone", writes);
  void Promise.allSettled([w.home("phone").removeDevice("bob")]);
  if (!(await w.within(() => w.device("phone").home === undefined, 100))) return undefined;
  return w.run(w.home("laptop").lock("backup")).catch((error: unknown) => error);
}

it("names the device whose crash has left a change unfinished, when that blocks a lock", async () => {
  const refusals: unknown[] = [];
  for (let writes = 0; ; writes += 4) {
    const refusal = await refusalAfter(writes);
    if (refusal === undefined) break;
    expect(refusal).toMatchObject({ code: "Aborted", missing: ["phone"] });
    refusals.push(refusal);
  }
  // Only while the laptop has voted on the change and the phone has not.
  expect(refusals.map(String)).toContainEqual(
    expect.stringMatching(/waits for an unfinished change.*when phone can answer/),
  );
});
