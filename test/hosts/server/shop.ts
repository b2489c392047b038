/** A shop that charges for an order, and its customers, on a virtual clock and a network in memory. */
import { expect, onTestFinished } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import type { ConnectOptions } from "../../../hosts/client/index.ts";
import { serve } from "../../../hosts/server/index.ts";
import type { ServeOptions } from "../../../hosts/server/index.ts";
import { ProtocolError, accepted } from "../../../dsl/index.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { virtualClock } from "../../../runtime/index.ts";
import type { Orphan } from "../../../runtime/index.ts";
import { Said, protocolOf, say, scriptOf } from "../../runtime/scripts.ts";
import { MemoryNetwork, pass as passOn } from "./memory-network.ts";

type Roles = Readonly<Record<"customer" | "shop", string>>;
export type ShopOptions = Partial<ServeOptions<object, Roles, unknown, unknown, unknown>>;
export type CustomerOptions = Partial<ConnectOptions<object, Roles, unknown>>;

/** Makes a client without a folder choose memory, which its side effects demand. */
export function inMemoryByDefault<Options extends object>(options: Options): Options {
  const hasFolder = Reflect.get(options, "folder") !== undefined;
  return hasFolder ? options : { onOrphan: () => undefined, ...options, folder: false };
}

/** A function that answers when the test says so. */
export function stalled<Value = unknown>() {
  const { promise, resolve, reject } = deferred<Value>();
  const stall = {
    calls: 0,
    resolve,
    reject,
    run: (): Promise<Value> => ((stall.calls += 1), promise),
  };
  return stall;
}

function deferred<Value>() {
  let resolve: (value: Value) => void = () => undefined;
  let reject: (error: unknown) => void = () => undefined;
  const promise = new Promise<Value>((yes, no) => ([resolve, reject] = [yes, no]));
  return { promise, resolve, reject };
}

/** Lets a test see whether a promise has settled, without waiting for it. */
export function watched(promise: Promise<unknown>) {
  const state: { isOver: boolean; value?: unknown; error?: ProtocolError } = { isOver: false };
  promise.then(
    (value) => Object.assign(state, { isOver: true, value }),
    (error: unknown) => Object.assign(state, { isOver: true, error }),
  );
  return state;
}

export function expectFailure(
  { error }: { readonly error?: ProtocolError },
  expected: object,
): ProtocolError | undefined {
  expect(error).toBeInstanceOf(ProtocolError);
  expect(error).toMatchObject(expected);
  return error;
}

export function awaits(label: string, from: string, accept = () => accepted): ScriptNode {
  return { instruction: "AwaitEvent", label, from, event: Said, within: 600, accept };
}

export function charges(label: string, payload: (context: never) => unknown): ScriptNode {
  return { instruction: "WriteToLedger", label, event: Said, payload, once: true };
}

export function shopProtocol(shop: readonly ScriptNode[], customer?: readonly ScriptNode[]) {
  const steps = customer ?? [say("Order", "tea"), awaits("Paid", "shop")];
  return protocolOf({ customer: scriptOf("customer", ...steps), shop: scriptOf("shop", ...shop) });
}

export const ORDER: ScriptNode = awaits("Order", "customer");
/** Keeps a client's role open without an action, for which a server with an `undo` would wait. */
export const LINGER: ScriptNode = { instruction: "WaitEpochs", label: "Linger", epochs: 600 };
export const PAID = { text: "paid" };
/** It has no side effect. */
export const plainShop = shopProtocol([ORDER, say("Paid", "paid")]);

export function site() {
  const [network, time] = [new MemoryNetwork(), virtualClock()];
  onTestFinished(() => network.close());
  return { network, time, pass: (seconds = 0) => passOn(network, time, seconds) };
}

export function openShop(protocol = plainShop, options: ShopOptions = {}) {
  const { network, time, pass } = site();
  const errors: [unknown, unknown][] = [];
  const orphans: [Orphan, unknown][] = [];
  const outcomes: string[] = [];
  const settings = {
    server: network.server,
    role: "shop",
    time,
    authenticate: () => "ann",
    mayPlay: () => true,
    onError: (error, client) => void errors.push([error, client]),
    onOrphan: (orphan, client) => orphans.push([orphan, client]),
    onReceipt: ({ outcome }) => outcomes.push(outcome.status),
    ...options,
    store: options.store ?? false,
  } satisfies ShopOptions;
  const service = serve(protocol, settings);
  const buy = (more: CustomerOptions = {}) => {
    const run = connect(protocol, {
      url: network.url,
      role: "customer",
      time,
      ...inMemoryByDefault(more),
    });
    return Object.assign(watched(run.result), { run });
  };
  return { network, time, pass, settings, service, buy, errors, orphans, outcomes };
}

/** The client as the server's callbacks get it. */
export const ANN = { user: "ann", session: expect.stringMatching(/^[0-9a-f]{64}$/) };
