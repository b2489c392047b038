/** Every public member of `Home` in every standing: it works, or fails at once with advice that works. */
import { expect } from "vitest";
import { ProtocolError } from "../../../../dsl/index.ts";
import type { Home, HomeStatus } from "../../../../hosts/device/index.ts";
import { DAY } from "../world/world.ts";
import { METHODS } from "./methods.ts";
import type { Method } from "./methods.ts";
import { Family, OTHERS, SCENES } from "./scenes.ts";

export const ALL = Object.keys(METHODS) as Method[];
const CLOSED: Method[] = [
  ...(["id", "account", "network", "constitution", "receipt", "close"] as const),
  ...(["status", "snapshot", "subscribe"] as const),
];
const OPEN: Method[] = [
  ...CLOSED,
  "card",
  "handle",
  "setPassphrase",
  "cancelRecovery",
  "verifyingKey",
  "publicPackage",
];
/** The table's session is among the devices, so other members lack its key. */
const OUTSIDE = OPEN.filter((method) => method !== "receipt");
const DATA: Method[] = ["encrypt", "decrypt", "links"];

/** The standing in each scene, and the members of `Home` that work there. */
const TABLE: Record<keyof typeof SCENES, readonly [HomeStatus["standing"], Method[]]> = {
  voter: ["voter", ALL.filter((method) => method !== "recover")],
  guardian: [
    "guardian",
    [...OUTSIDE, "adopt", "secrets", "start", "checkTicket", "checkKit", "recover"],
  ],
  "new device of a recovery": [
    "awaiting-recovery",
    [...OUTSIDE, "adopt", "secrets", "checkTicket", "checkKit"],
  ],
  "device that missed an override": [
    "left-behind",
    [...OPEN, ...DATA, "adopt", "issueTicket", "checkTicket"],
  ],
  "guardian that missed an override": [
    "left-behind",
    [...OUTSIDE, "adopt", "checkTicket", "recover"],
  ],
  "device removed by a vote": ["removed", [...OPEN, ...DATA]],
  "guardian removed by a vote": ["removed", [...OUTSIDE, "links"]],
  "device removed as lost": ["removed", [...OPEN, ...DATA, "adopt"]],
  "device replaced by a recovery": ["removed", [...OPEN, ...DATA, "adopt"]],
  "backup of a removed device": ["removed", [...OPEN, ...DATA, "adopt"]],
  "backup without a network": ["restoring", [...OPEN, ...DATA, "adopt"]],
  "backup older than the relay's retention": ["restoring", [...OPEN, ...DATA, "adopt"]],
  "closed device": ["closed", CLOSED],
};

/** Does what the error says, and returns the device on which to try again. */
async function follow(w: Family, home: Home, { todo }: ProtocolError): Promise<Home> {
  const [, named] =
    /^(?:Use one of the account's devices|Call it on a guardian's device): ([^.]*)/.exec(todo) ??
    [];
  // The laptop is the other party of `start` and `checkTicket`.
  if (named !== undefined) return w.home(named.split(", ").find((id) => id !== "laptop") ?? "");
  if (todo.startsWith("Ask a participant")) return w.home("laptop");
  if (todo.startsWith("Open it again")) return w.device(home.id).home ?? w.open(home.id);
  if (todo.startsWith("If this device was removed, join again")) return w.add("laptop", "again");
  if (todo.startsWith("Connect it")) w.online(home.id);
  else if (todo.startsWith("Bring another, upgraded device")) w.online(...OTHERS);
  else if (todo.includes('call lost("phone") here')) await w.run(home.lost("phone"));
  else if (todo.includes("pass the roster of a current member"))
    await w.run(home.adopt(w.home("laptop").account.agent.ledger.state.roster));
  else expect(todo).toMatch(/^Wait for its recovery/);
  for (const epochs of [60, 3 * DAY])
    if (!["voter", "guardian"].includes((await home.status()).standing)) await w.pass(epochs);
  return home;
}

/** Returns the error of a call that fails, which must take no time. */
async function use(w: Family, home: Home, method: Method): Promise<ProtocolError | undefined> {
  const start = w.clock.now;
  const error = await w.run(
    (async () => METHODS[method](home, w))().then(
      () => undefined,
      (thrown: unknown) => thrown,
    ),
  );
  if (error === undefined) return undefined;
  if (!(error instanceof ProtocolError)) throw new Error(`${method} has failed`, { cause: error });
  // A restored device first gives its relay and its peers a moment to connect.
  const limit = error.code === "Storage" ? 2 : 0;
  expect(w.clock.now - start, `${method} waits: ${error.message}`).toBeLessThanOrEqual(limit);
  return error;
}

type Scene = keyof typeof SCENES;

/** Two test files share the scenes, so that they run in parallel. */
export function scenesWhere(isWanted: (standing: HomeStatus["standing"]) => boolean): Scene[] {
  return (Object.keys(TABLE) as Scene[]).filter((name) => isWanted(TABLE[name][0]));
}

export async function expectRow(name: Scene): Promise<void> {
  const [standing, working] = TABLE[name];
  const w = await Family.create();
  const home = await SCENES[name](w);
  expect((await home.status()).standing).toBe(standing);
  expect(home.snapshot().standing).toBe(standing);

  const refusals = new Map<Method, ProtocolError>();
  for (const method of ALL.filter((one) => one !== "close")) {
    const error = await use(w, home, method);
    if (error !== undefined) refusals.set(method, error);
  }
  expect([...refusals.keys()]).toEqual(ALL.filter((method) => !working.includes(method)));

  for (const [method, error] of refusals) {
    let [on, again]: [Home, ProtocolError | undefined] = [home, error];
    // A device that is back in use is still no guardian, and a guardian may have to catch up.
    for (let left = method === "recover" ? 2 : 1; left > 0 && again !== undefined; left -= 1) {
      on = await follow(w, on, again);
      again = await use(w, on, method);
    }
    expect(again, `${method} after: ${error.todo}`).toBeUndefined();
  }
  expect(await use(w, home, "close")).toBeUndefined();
  expect(home.snapshot().standing).toBe("closed");
}
