import { getEventListeners } from "node:events";
import { setImmediate as settled } from "node:timers/promises";
import { afterEach, beforeEach, expect, test } from "vitest";
import { virtualClock } from "../../../runtime/time/virtual-clock.ts";
import type { VirtualClock } from "../../../runtime/time/virtual-clock.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";

const listeners = new Set<() => void>();
let time: VirtualClock;
let controller: AbortController;

function wait(condition: () => boolean | Promise<boolean>, epoch = 10): Promise<boolean> {
  return waitUntil(condition, {
    watch: (wake) => {
      listeners.add(wake);
      return () => void listeners.delete(wake);
    },
    deadline: { time, epoch },
    signal: controller.signal,
  });
}

function notify(): void {
  for (const listener of listeners) listener();
}

beforeEach(() => {
  time = virtualClock();
  controller = new AbortController();
});

/** However a wait ends, it leaves no listener or timer behind. */
function expectNothingLeft(): void {
  const left = [listeners.size, getEventListeners(controller.signal, "abort").length, time.next()];
  listeners.clear();
  expect(left).toEqual([0, 0, undefined]);
}

afterEach(expectNothingLeft);

test("a condition that already holds wins over an abort and a past deadline", async () => {
  controller.abort();
  expect(await wait(() => true, 0)).toBe(true);
});

test("a signal that has already fired ends the wait", async () => {
  controller.abort();
  expect(await wait(() => false)).toBe(false);
});

test("a deadline that has passed ends the wait", async () => {
  expect(await wait(() => false, 0)).toBe(false);
});

test("a burst of changes costs one check", async () => {
  let [value, checks] = [0, 0];
  const waiting = wait(() => ++checks > 0 && value === 100);
  await settled();
  while (value < 100) {
    value += 1;
    notify();
  }
  expect([await waiting, checks]).toEqual([true, 2]);
});

test("the wait lasts until the deadline", async () => {
  const waiting = wait(() => false);
  await settled();
  time.advance(9);
  notify();
  expect(await Promise.race([waiting, settled("waiting")])).toBe("waiting");
  time.advance(1);
  expect(await waiting).toBe(false);
});

test("the condition is checked a last time at the deadline", async () => {
  const waiting = wait(() => time.epoch() === 10);
  await settled();
  time.advance(10);
  expect(await waiting).toBe(true);
});

test("an infinite deadline sets no timer, and the signal ends the wait", async () => {
  const waiting = wait(() => false, Infinity);
  await settled();
  expect(time.next()).toBeUndefined();
  controller.abort();
  expect(await waiting).toBe(false);
});

test.each([
  ["a change", notify],
  ["an abort", (): void => controller.abort()],
])("%s during an asynchronous check causes another check", async (_, interrupt) => {
  let holds = false;
  const waiting = wait(() => settled(holds));
  holds = true;
  interrupt();
  expect(await waiting).toBe(true);
});

test("a condition that throws rejects the wait, and not the notifier", async () => {
  const waiting = wait(() => {
    if (time.epoch() > 0) throw new Error("broken");
    return false;
  });
  await settled();
  time.advance(1);
  notify();
  await expect(waiting).rejects.toThrow("broken");
});

test("a slow check that spans the deadline is followed by a last one", async () => {
  let finish: (holds: boolean) => void = () => undefined;
  const answers = [new Promise<boolean>((resolve) => (finish = resolve)), true];
  const waiting = wait(() => answers.shift() ?? false);
  time.advanceTo(10);
  finish(false);
  expect(await waiting).toBe(true);
});
