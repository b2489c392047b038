/** One session of the roles `a` and `b` on each real host, on a virtual clock. `a` starts it, and is the web client. */
import type { PayloadSchema } from "../../../dsl/model/event.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { connect } from "../../../hosts/client/index.ts";
import { contact, createAccount } from "../../../hosts/device/index.ts";
import type { Orphan } from "../../../runtime/index.ts";
import { World } from "../../hosts/device/world/world.ts";
import { temporaryFolder } from "../../hosts/relay/harness.ts";
import { Cluster } from "../../hosts/server/cluster.ts";
import { currentScripts } from "../agreement/play.ts";
import { Said, protocolOf } from "../scripts.ts";

type Side = "a" | "b";

interface Played {
  /** The result or the error of each side's latest run. */
  readonly results: Partial<Record<Side, unknown>>;
  readonly orphans: Orphan[];
  errors(): readonly unknown[];
  pass(seconds: number): Promise<unknown>;
  /** Cuts or restores the connection between the sides. */
  connect(isOnline: boolean): void;
  stop(side: Side): Promise<unknown>;
  /** Unlike `stop`, this never crashes a device. */
  close(side: Side): Promise<unknown>;
  /** @param onResume runs in the handler, or in the server's `inputs` */
  resume(side: Side, onResume?: () => unknown): Promise<unknown>;
}

export type Opener = (protocol: ReturnType<typeof pair>, params?: object) => Promise<Played>;

export const never = () => new Promise<never>(() => undefined);

export function waits(label: string, from: string, more: object = {}): ScriptNode {
  return { instruction: "AwaitEvent", label, from, event: Said, within: 600, ...more };
}

export function pair(
  a: readonly ScriptNode[],
  b: readonly ScriptNode[],
  params?: PayloadSchema<object>,
) {
  return { ...protocolOf(currentScripts({ a, b }, params)), ...(params && { params }) };
}

function reports() {
  const results: Played["results"] = {};
  const orphans: Orphan[] = [];
  const ended = (side: Side) => (end: unknown) => void (results[side] = end);
  const onOrphan = (orphan: Orphan) => void (orphan.resumes || orphans.push(orphan));
  const latest: Partial<Record<Side, object>> = {};
  const follow = (side: Side, run: { result: Promise<unknown> }) => {
    const end = (outcome: unknown) => latest[side] === run && ended(side)(outcome);
    latest[side] = run;
    void run.result.then(end, end);
  };
  return { results, orphans, ended, onOrphan, follow };
}

const homes =
  (isAccount: boolean): Opener =>
  async (protocol, params = {}) => {
    const world = new World();
    const { results, orphans, onOrphan, follow } = reports();
    const resume = async (side: Side, onResume?: () => unknown) =>
      (await world.open(side, { onOrphan })).handle(
        protocol,
        async () => {
          await onResume?.();
          return { onRun: (run) => follow(side, run) };
        },
        { with: ["contact"] },
      );
    if (isAccount) await world.account(["a", "b"]).then(() => world.close("a", "b"));
    for (const side of ["a", "b"] as const) {
      if (!isAccount)
        await world.run(
          createAccount(world.device(side).options(), side, `ws://${side}.invalid/token`),
        );
      await resume(side);
    }
    await world.settle();
    const participants = { a: "a", b: isAccount ? "b" : contact(await world.home("b").card()) };
    follow("a", world.home("a").start(protocol, { participants, params }));
    return {
      results,
      orphans,
      resume,
      errors: () => world.errors,
      pass: (seconds) => world.pass(seconds),
      connect: (isOnline) => (isOnline ? world.online("a") : world.offline("a")),
      stop: async (side) => world.crash(side),
      close: (side) => world.close(side),
    };
  };

const web: Opener = async (protocol, params = {}) => {
  const { results, orphans, onOrphan, follow, ended } = reports();
  const cluster = await Cluster.of("SQLite", protocol, {
    role: "b",
    save: ended("b"),
    onError: ended("b"),
    onOrphan,
  });
  const { network, time } = cluster;
  const folder = temporaryFolder();
  const open: Partial<Record<Side, { close(): Promise<void> }>> = { b: cluster.first };
  const resume = async (side: Side, inputs?: () => void) => {
    if (side === "b") open.b = await cluster.start({ inputs });
    else
      follow(
        "a",
        (open.a = connect(protocol, {
          url: network.url,
          role: "a",
          time,
          folder,
          params,
          onOrphan,
        })),
      );
  };
  // Closing a server of the cluster moves the time by itself.
  const stop = (side: Side) => Promise.all([open[side]?.close(), side === "a" && cluster.pass(1)]);
  await resume("a");
  return {
    results,
    orphans,
    resume,
    errors: () => cluster.errors,
    pass: (seconds) => cluster.pass(seconds),
    stop,
    close: stop,
    connect: (isOnline) => {
      network.isReachable = isOnline;
      if (!isOnline) network.drop();
    },
  };
};

export const hosts = { "an account": homes(true), contacts: homes(false), "the web": web };
