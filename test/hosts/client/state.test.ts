import { expect, it } from "vitest";
import { slowHandshake } from "../../../hosts/client/errors.ts";
import { DIALLING, nextConnection, nextRun } from "../../../hosts/client/session/state.ts";
import type { ConnectionEvent, RunEvent, RunState } from "../../../hosts/client/session/state.ts";

const after = (...events: ConnectionEvent[]) => events.reduce(nextConnection, DIALLING);
const welcomed = { type: "welcomed" } as const;
const dropped = { type: "dropped" } as const;

it("remembers across connections what the server has said", () => {
  const events = { type: "received", heard: "events" } as const;
  expect(after(dropped)).toEqual({ phase: "redialling", heard: "nothing" });
  expect(after(welcomed, dropped)).toEqual({ phase: "redialling", heard: "welcome" });
  expect(after(welcomed, events, dropped, welcomed)).toEqual({ phase: "online", heard: "events" });
});

it("does not take the answer to an outdated client for an admission", () => {
  expect(after({ type: "recognised" })).toEqual({ phase: "online", heard: "nothing" });
});

it.each<ConnectionEvent>([
  welcomed,
  dropped,
  { type: "recognised" },
  { type: "closed", cause: "finished" },
])("stays closed with its first cause after $type", (event) => {
  const closing = { cause: "lockedOut", failure: slowHandshake(1) } as const;
  expect(after({ type: "closed", ...closing }, event)).toMatchObject({
    phase: "closed",
    ...closing,
  });
});

it.each<[RunEvent[], RunState]>([
  [["openedUnchecked", "userConfirmed"], "active"],
  [["openedOwn", "loginDenied"], "unconfirmed"],
  [["openedUnchecked", "versionMissing"], "unconfirmed"],
  [["openedUnchecked", "userConfirmed", "versionMissing"], "declining"],
  [["openedUnchecked", "otherUserFound", "userConfirmed", "versionMissing"], "foreign"],
  [["otherUserFound", "openedUnchecked"], "unconfirmed"],
  [["otherUserFound", "openedOwn"], "active"],
  [["openedUnchecked", "settled", "userConfirmed"], "ended"],
])("takes a run through %j to %s", (events, state) => {
  expect(events.reduce(nextRun, "active")).toBe(state);
});
