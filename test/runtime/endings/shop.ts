/** A customer and a shop on a virtual clock. The test decides when the shop's events arrive, and when it restarts. */
import { accepted } from "../../../dsl/model/action.ts";
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import {
  DeviceAgent,
  MemoryLedger,
  accountRoster,
  deviceOf,
  drawDeviceSecrets,
  publicSide,
  virtualClock,
} from "../../../runtime/index.ts";
import type { AgentOptions, Orphan, SessionRun, SignedEvent } from "../../../runtime/index.ts";
import { roleSecretName } from "../../../runtime/session/journal/secret.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { hear, protocolOf, say, scriptOf } from "../scripts.ts";

export interface Context {
  readonly idempotencyKey: string;
  readonly signal: AbortSignal;
}

/** Lets all promises run. */
export const settle = () => new Promise((resolve) => setImmediate(resolve));

export function once(label: string, action: (context: Context) => unknown): ScriptNode {
  return { instruction: "Compute", label, action, once: true };
}

/** The run's result or error, or `"running"`. */
export async function stateOf(run: SessionRun<unknown>) {
  const ended = run.result.catch((error: ProtocolError) => error);
  return Promise.race([ended, settle().then(() => "running")]);
}

export function deferred<T = unknown>() {
  let resolve: (value: T) => void = () => undefined;
  let reject: (error: unknown) => void = () => undefined;
  const promise = new Promise<T>((...settlers) => ([resolve, reject] = settlers));
  return { promise, resolve, reject };
}

/** The customer orders, the shop does `work` and confirms, and the customer thanks it after two epochs. */
export function checkout(work: readonly ScriptNode[], accept = () => Promise.resolve(accepted)) {
  const pause: ScriptNode = { instruction: "WaitEpochs", label: "Read", epochs: 2 };
  return protocolOf({
    customer: scriptOf(
      "customer",
      say("Order", "tea"),
      hear("Paid", "shop"),
      pause,
      say("Bye", "bye"),
    ),
    shop: scriptOf(
      "shop",
      hear("Order", "customer", accept),
      ...work,
      say("Paid", "paid"),
      hear("Bye", "customer"),
    ),
  });
}

function twoDevices() {
  const devices = ["customer", "shop"].map((id) =>
    deviceOf(id, drawDeviceSecrets(seededEntropy(1, id))),
  );
  const roster = accountRoster(devices.map(publicSide));
  const time = virtualClock();
  const [near, far] = devices.map((device) => ({
    device,
    time,
    ledger: new MemoryLedger(roster).assumeCurrentFormat(),
  }));
  if (near === undefined || far === undefined) throw new TypeError("two devices");
  return { near, far, time };
}

export function shopWorld(
  protocol: ReturnType<typeof checkout>,
  more: Partial<AgentOptions> = {},
  agentOf = (options: AgentOptions) => new DeviceAgent(options),
) {
  const { near, far, time } = twoDevices();
  const changes = new Notifier();
  const orphans: Orphan[] = [];
  let off = new AbortController();
  let [isOnline, isUnread] = [true, false];
  const backlog = { isUnread: () => isUnread, watch: changes.watch };
  const onOrphan = (orphan: Orphan) => void orphans.push(orphan);
  const open = () => agentOf({ ...far, off: off.signal, backlog, onOrphan, ...more });
  /** The customer's events that the shop does not have yet. */
  const waiting: SignedEvent[] = [];
  near.ledger.subscribe((event) => {
    if (isOnline) queueMicrotask(() => far.ledger.append(event.bytes));
    else waiting.push(event);
  });
  far.ledger.subscribe((event) => queueMicrotask(() => near.ledger.append(event.bytes)));
  const world = {
    time,
    orphans,
    waiting,
    customer: new DeviceAgent(near),
    shop: open(),
    order: (options: { expires?: number } = {}) =>
      world.customer.start(protocol, {
        participants: { customer: "customer", shop: "shop" },
        ...options,
      }),
    join: async (options: Parameters<DeviceAgent["join"]>[1] = {}) => {
      const run = world.shop.join(await world.shop.invitations(protocol).next(), options);
      await settle();
      return run;
    },
    advance: async (epochs: number) => {
      for (let passed = 0; passed < epochs; passed += 1) {
        await settle();
        time.advance(1);
      }
      await settle();
    },
    disconnect: () => void (isOnline = false),
    setUnread: (value: boolean) => {
      isUnread = value;
      changes.notify();
    },
    deliver: async (events: readonly SignedEvent[]) => {
      for (const { bytes } of events) far.ledger.append(bytes);
      await settle();
    },
    close: async () => {
      off.abort();
      await settle();
    },
    reopen: () => {
      off = new AbortController();
      world.shop = open();
    },
    hasSecret: async ({ session }: SessionRun<unknown>) =>
      (await far.device.erasable.load(roleSecretName(session.id, "shop"))) !== undefined,
  };
  return world;
}
