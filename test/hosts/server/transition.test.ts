/** The state machine of a served session, on plain data. */
import { describe, expect, it } from "vitest";
import { dueSince, withEnding } from "../../../hosts/server/state/manifest.ts";
import type { Manifest } from "../../../hosts/server/state/manifest.ts";
import { withRolesWoken, withLeaseReleased, withLease } from "../../../hosts/server/state/lease.ts";
import { phaseOf } from "../../../hosts/server/state/phase.ts";
import { withEvents, withSaveBegun, withSaveDone } from "../../../hosts/server/state/progress.ts";
import type { FinishedRoles, PlayingRoles, Report } from "../../../hosts/server/state/report.ts";
import { applyCancel } from "../../../hosts/server/state/requests.ts";
import type { Terms } from "../../../hosts/server/state/terms.ts";
import { transition } from "../../../hosts/server/state/transition.ts";
import { expense } from "../../contracts/office/generated/expense.protocol.ts";

const NOW = 1000;
const TERMS: Terms = {
  protocol: expense,
  serverKey: new Uint8Array(32),
  store: { isDurable: true, isShared: true, opening: "" },
  availability: { since: 0 },
  seconds: { lease: 9, retention: 86_400 },
  holder: "here",
  mayHaveEffects: true,
};
const IN_MEMORY = { ...TERMS, store: { isDurable: false, isShared: false, opening: "" } };
const CLIENTS = {
  isConnected: false,
  backlog: "read",
  heardAt: NOW,
  silenceTime: Infinity,
} as const;

const opening: Manifest = {
  digest: "",
  since: NOW,
  activeAt: NOW,
  serverRoles: ["finance"],
  seats: [],
  isDone: false,
  start: { id: "taxi", params: "", fingerprint: "", users: [] },
};
const due = withEvents({ session: "s" }, NOW)(opening);
const held = withLease(due, TERMS, NOW);
const cancel = withEnding({ reason: "Cancelled", why: "" });

const idle: PlayingRoles = {
  stage: "playing",
  activity: "idle",
  isActing: false,
  hasActed: false,
  waits: [{ step: "Stay", from: [], deadline: 5000 }],
  running: [],
  outages: [],
  hang: undefined,
  hasLeadCompleted: false,
};
const acting: PlayingRoles = { ...idle, activity: "acting", isActing: true };
const finished: FinishedRoles = {
  stage: "finished",
  isActing: false,
  hasActed: true,
  unsettledEffects: undefined,
  end: {
    recorded: "completed",
    ending: undefined,
    isAborted: false,
    areStepsOver: false,
    mayHaveSaved: false,
  },
};

function next(manifest: Manifest, given: Partial<Report> = {}, now = NOW, terms = TERMS) {
  const report: Report = {
    roles: undefined,
    residency: "resident",
    stored: manifest,
    replica: "clean",
    leaseEnd: manifest.lease?.holder === terms.holder ? manifest.lease.until : undefined,
    clients: CLIENTS,
    isInUse: false,
    isNotifying: false,
    ...given,
  };
  const result = transition(Object.freeze(manifest), report, terms, now);
  return { ...result, phase: phaseOf(result.manifest) };
}

describe("the phases", () => {
  it("lead from the first event through save to the end", () => {
    const saving = withSaveBegun({})(held);
    expect([opening, due, saving].map(phaseOf)).toEqual(["opening", "running", "saving"]);
    const ending = next(withSaveDone(saving), { roles: finished });
    expect(ending).toMatchObject({ phase: "ending", commands: ["concludeRoles"] });
    expect(next(ending.manifest, { roles: { ...finished, stage: "concluded" } })).toMatchObject({
      phase: "ended",
      manifest: { isCompleted: true, wake: undefined },
      commands: ["release", "leave"],
    });
  });

  it("end a room that does not fill", () => {
    const room = { name: "r", sizes: [{ role: "manager", min: 1, max: 1 }], deadline: 2000 };
    expect(next({ ...opening, room })).toMatchObject({ phase: "gathering", wakeAt: 2000 });
    expect(next({ ...opening, room }, {}, 2000).phase).toBe("ending");
  });

  it("end a session that never opens", () => {
    expect([29, 30].map((age) => next(opening, {}, NOW + age).phase)).toEqual([
      "opening",
      "ending",
    ]);
  });

  it("stall roles that cannot resume, and store the next attempt before it begins", () => {
    const stalled = next(held, {
      roles: { ...idle, stage: "failed", cause: "down", before: held },
    });
    expect(stalled).toMatchObject({ phase: "blocked", commands: ["reportStall", "stopRoles"] });
    const { wakeAt } = next(stalled.manifest);
    const attempt = next(withLease(stalled.manifest, TERMS, wakeAt), {}, wakeAt);
    expect(attempt).toMatchObject({ phase: "running", commands: ["commit"] });
    expect(next(attempt.manifest, { stored: stalled.manifest }, wakeAt).commands).toEqual([]);
    expect(next(attempt.manifest, {}, wakeAt).commands).toEqual(["startRoles"]);
    expect(dueSince(attempt.manifest, wakeAt)).toBe(NOW);
  });

  it("stall an ended session whose undo fails", () => {
    const roles = {
      ...finished,
      stage: "concluded",
      unsettledEffects: { since: NOW, cause: "503" },
    } as const;
    expect(next(held, { roles })).toMatchObject({
      phase: "blocked",
      manifest: { reportedAt: NOW, stall: { cause: "503", retryAt: NOW + 60 } },
    });
  });

  it("show a replay that hangs, without leaving running", () => {
    const hung = next(held, { roles: { ...acting, hang: "Quote" } });
    expect(hung).toMatchObject({ phase: "running", manifest: { stall: { cause: "Quote" } } });
    expect(next(hung.manifest, { roles: acting }).manifest.stall).toBeUndefined();
  });

  it("let the earlier of save and a cancellation win", () => {
    expect(applyCancel(withSaveBegun({})(held), "", TERMS, NOW)).toBe("tooLate");
    expect(phaseOf(withSaveBegun({})(cancel(held)))).toBe("ending");
  });
});

describe("the commands", () => {
  const other = withLease(due, { ...TERMS, holder: "there" }, NOW);
  const polling = { ...CLIENTS, backlog: "polling" } as const;

  it.each<[string, Manifest, Partial<Report>, string[]]>([
    ["store a claim before the roles start", due, {}, ["commit"]],
    ["start the roles under the lease", held, {}, ["startRoles"]],
    ["leave a session to its holder", other, {}, ["leave"]],
    ["renew a lapsed lease before the roles start", held, { leaseEnd: NOW }, ["commit"]],
    ["cancel roles as they start", cancel(held), {}, ["startRoles", "cancelRoles"]],
    [
      "wait for roles that advance",
      held,
      { roles: { ...idle, activity: "advancing" }, replica: "dirty" },
      [],
    ],
    [
      "wait while sockets are polled",
      held,
      { roles: { ...idle, activity: "held" }, replica: "dirty", clients: polling },
      [],
    ],
    ["write while an action runs", held, { roles: acting, replica: "dirty" }, ["commit"]],
    [
      "release idle roles with their write",
      held,
      { roles: idle, replica: "dirty" },
      ["release", "leave"],
    ],
    ["stay for a call", held, { roles: idle, isInUse: true }, ["commit"]],
    ["stay for a side effect in a shutdown", held, { roles: acting, residency: "closing" }, []],
    [
      "conclude cancelled roles in a shutdown",
      cancel(held),
      { roles: finished, residency: "closing" },
      ["concludeRoles"],
    ],
    [
      "stop the roles in a shutdown during a slow write",
      held,
      { roles: idle, residency: "closing", replica: "busy" },
      ["release", "leave"],
    ],
    ["start nothing in a shutdown", held, { residency: "closing" }, ["release", "leave"]],
  ])("%s", (_, manifest, report, commands) => {
    expect(next(manifest, report).commands).toEqual(commands);
  });

  it("keep idle roles in memory without a durable store", () => {
    const manifest = withLease(due, IN_MEMORY, NOW);
    expect(next(manifest, { roles: idle, replica: "dirty" }, NOW, IN_MEMORY).commands).toEqual([
      "commit",
    ]);
  });

  it("renew the lease of a running action after a third of its time", () => {
    expect(next(held, { roles: acting }).wakeAt).toBe(NOW + 3);
    expect(next(held, { roles: acting }, NOW + 3).manifest.lease?.until).toBe(NOW + 12);
    expect(next(held, { roles: acting, replica: "busy" }, NOW + 3).manifest.lease?.until).toBe(
      NOW + 12,
    );
  });
});

it("dates the server's lateness from the first timer or input", () => {
  const { manifest } = next(held, { roles: idle });
  const manifests = [manifest, withRolesWoken(manifest, 3000), withRolesWoken(manifest, 7000)];
  expect(manifests.map((each) => dueSince(each, 9000))).toEqual([5000, 3000, 5000]);
});

describe("after another process's cancellation has won the write", () => {
  it("the release still records the roles' side effect", () => {
    const { manifest: last } = next(held, { roles: { ...idle, hasActed: true } });
    expect(withLeaseReleased(cancel(held), last, TERMS)).toMatchObject({
      hasActed: true,
      lease: undefined,
    });
  });

  it("an earlier failure of undo is not its last attempt", () => {
    const roles = {
      ...finished,
      stage: "concluded",
      unsettledEffects: { since: NOW, cause: "503" },
    } as const;
    expect(next({ ...held, lastTry: "undo" }, { roles, stored: held }).manifest.lastTry).toBe(
      "undo",
    );
  });
});

it("forgets a crash once the session rests, also if its roles did not have to run", () => {
  const crashed = { ...held, crashes: 1 };
  expect(next({ ...crashed, wake: 5000 }).manifest.crashes).toBeUndefined();
  expect(next(crashed, { residency: "closing" }).manifest.crashes).toBe(1);
});
