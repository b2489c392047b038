/** The order of one page's calls on a folder that stays in use. */
import { expect, it, onTestFinished } from "vitest";
import { PLATFORM, platformOf } from "../../../../hosts/device/folder/platform.ts";
import { acquireFolderMutex } from "../../../../hosts/device/folder/folder-mutex.ts";
import { flushMicrotasks } from "../../../../runtime/task.ts";

/** A call with a clock of its own, and a function that fires its timer. */
function call(folder: string, onTurn: () => void): () => Promise<void> {
  let [now, fire] = [0, (): void => undefined];
  const at = (epoch: number, callback: () => void): (() => void) => {
    fire = () => {
      now = epoch;
      callback();
    };
    return () => (fire = () => undefined);
  };
  const clock = { epoch: () => now, at };
  void acquireFolderMutex({ folder, [PLATFORM]: { ...platformOf({}), clock } }, {}).then(onTurn);
  return async () => {
    await flushMicrotasks();
    fire();
    await flushMicrotasks();
  };
}

// Of two take-overs the last wins, and in StrictMode only the last is wanted.
it("calls go on in their order, also if a later one's timer fires first", async () => {
  const folder = "in use";
  const holder = await acquireFolderMutex({ folder }, {});
  onTestFinished(holder.end);
  holder.setInUse(true);
  const order: string[] = [];
  const first = call(folder, () => order.push("first"));
  const second = call(folder, () => order.push("second"));
  const third = call(folder, () => order.push("third"));
  await second();
  await first();
  expect(order).toEqual(["first", "second"]);
  await third();
  expect(order).toEqual(["first", "second", "third"]);
});

it.each([0, 1, 2, 3, 4, 5, 6, 7])(
  "a call waits for a Home that starts to close %i microtasks after it has opened",
  async (microtasks) => {
    const folder = "closing";
    const holder = await acquireFolderMutex({ folder }, {});
    onTestFinished(holder.end);
    let hasTurn = false;
    call(folder, () => (hasTurn = true));
    await flushMicrotasks();
    holder.setInUse(true);
    for (let passed = 0; passed < microtasks; passed += 1) await Promise.resolve();
    holder.setInUse(false);
    await new Promise((resolve) => setImmediate(resolve));
    expect(hasTurn).toBe(false);
    holder.end();
    await expect.poll(() => hasTurn).toBe(true);
  },
);
