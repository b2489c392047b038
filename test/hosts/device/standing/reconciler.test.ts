import { expect, it, vi } from "vitest";
import { accountReconciler } from "../../../../hosts/device/account/account-reconciler.ts";
import { ON_MEMBERS, ON_VOTERS } from "../../../../hosts/device/account/follow-up.ts";
import { Reconciler } from "../../../../hosts/device/account/reconcile.ts";
import type { FollowUp } from "../../../../hosts/device/account/follow-up.ts";
import { standingOf } from "../../../../hosts/device/account/standing.ts";
import type { OwnRecords } from "../../../../hosts/device/account/standing.ts";
import { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import { Notifier } from "../../../../runtime/time/notifier.ts";
import { virtualClock } from "../../../../runtime/time/virtual-clock.ts";
import * as is from "./records.ts";

const settle = () => new Promise((resolve) => setImmediate(resolve));

function scene(records: Partial<OwnRecords> = {}) {
  const own = { ...is.PHONE, ...records };
  const [time, onError] = [virtualClock(), vi.fn<(error: unknown) => void>()];
  const standing = () => standingOf(own);
  const { signal } = new AbortController();
  const ledger = new MemoryLedger(is.roster);
  const reconciler = new Reconciler({ ledger, time, signal, standing, onError });
  return { own, time, standing, onError, reconciler };
}

/** Work that stays due, however often it runs. */
function task(kind: string, on: FollowUp["on"]) {
  const run = vi.fn<() => Promise<void>>(async () => undefined);
  return {
    kind,
    on,
    run,
    due: vi.fn<FollowUp["due"]>(() => [{ subject: "it", waitingFor: [], run }]),
  };
}

it.for([
  [{}, ["voters", "members", "restoring", "removed"]],
  [is.behind, ["voters", "members", "restoring", "removed"]],
  [{ ...is.guardian, ...is.behind }, ["members", "restoring", "removed"]],
  [is.restoring, ["restoring"]],
  [is.lost, ["removed"]],
  [{ ...is.lost, ...is.restoring }, []],
  [is.closed, []],
] as const)("runs a task only in the standings that it names (%#)", async ([records, kinds]) => {
  const { reconciler } = scene(records);
  const tasks = [
    task("voters", ON_VOTERS),
    task("members", ON_MEMBERS),
    task("restoring", [...ON_MEMBERS, "restoring"]),
    task("removed", [...ON_MEMBERS, "removed"]),
  ];
  for (const each of tasks) reconciler.add(each);
  await settle();
  expect(tasks.filter(({ run }) => run.mock.calls.length > 0).map(({ kind }) => kind)).toEqual(
    kinds,
  );
});

it("keeps apart two tasks of one kind with the same subject", async () => {
  const { reconciler } = scene();
  const tasks = [task("record", ON_VOTERS), task("record", ON_VOTERS)];
  for (const each of tasks) reconciler.add(each);
  await settle();
  for (const { run } of tasks) expect(run).toHaveBeenCalledOnce();
});

it("lists the work that waits for the end of a restore", async () => {
  const { reconciler } = scene(is.restoring);
  reconciler.add(task("reshare", ON_VOTERS));
  reconciler.add({ ...task("kit", ON_VOTERS), pending: () => [] });
  expect(await reconciler.pending("device")).toEqual([
    { kind: "reshare", subject: "it", waitingFor: [] },
  ]);
});

it("derives only one task's work after a change that it alone watches, and keeps the others' timers", async () => {
  const { reconciler, time } = scene();
  const changes = new Notifier();
  const [watching, other] = [task("watching", ON_VOTERS), task("other", ON_VOTERS)];
  watching.due.mockReturnValue([]);
  reconciler.add({ ...watching, watch: changes.watch });
  reconciler.add(other);
  await settle();
  for (const { due } of [watching, other]) due.mockClear();
  changes.notify();
  await settle();
  expect([watching, other].map(({ due }) => due.mock.calls.length)).toEqual([1, 0]);
  time.advance(4);
  await settle();
  expect(other.run).toHaveBeenCalledTimes(2);
});

it("ends the waits of a suspended account, and gives its work to the next one", async () => {
  const { reconciler, own, time, standing, onError } = scene();
  const stop = new AbortController();
  const before = accountReconciler(reconciler, { time, stopped: stop.signal, standing });
  const [old, next] = [task("reshare", ON_VOTERS), task("reshare", ON_VOTERS)];
  const listener = vi.fn<() => void>();
  old.run.mockReturnValue(new Promise(() => undefined));
  before.add(old);
  before.watch(listener);
  const waiting = before.until(() => false);
  await settle();

  own.restoring = is.restoring.restoring;
  stop.abort();
  await expect(waiting).rejects.toBe(own.restoring.error);

  own.restoring = undefined;
  listener.mockClear();
  old.due.mockClear();
  accountReconciler(reconciler, { time, stopped: new AbortController().signal, standing }).add(
    next,
  );
  reconciler.wake();
  await settle();
  expect(next.run).toHaveBeenCalledOnce();
  for (const unused of [old.due, listener, onError]) expect(unused).not.toHaveBeenCalled();
});
