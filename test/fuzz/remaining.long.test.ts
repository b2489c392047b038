/**
 * At each moment of a random choreography's run, what a server takes to be left must fit the messages that follow. The roles'
 * last records are withheld, as if each page closed after its last message. `PROGRAMS=N` draws N programs, from `SEED`.
 */
import { expect, it, vi } from "vitest";
import { checkGlobal } from "../../dsl/check/check.ts";
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import { membersOf } from "../../runtime/event/session.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { LedgerView } from "../../runtime/session/finish/ledger-view.ts";
import { trace } from "../../runtime/session/finish/trace.ts";
import { sessionOn } from "../../runtime/session/journal/opened-session.ts";
import { CausalPast } from "../../runtime/session/role/causal-past.ts";
import { SharedChoices } from "../../runtime/session/role/choices.ts";
import { Simulation, trialOf } from "../../runtime/simulator/index.ts";
import { seedOfRun, sized } from "../seed.ts";
import { isBlurred } from "./blurred.ts";
import { randomCaller, randomChoreography } from "./choreography.ts";
import { players, scriptsOf } from "./play.ts";
import type { Global } from "./steps.ts";

const first = seedOfRun();
const count = Number(process.env["PROGRAMS"] ?? sized(75, 5000));
const isMessage = ({ step }: SignedEvent) => /^[A-Z]/.test(step);

/** With the events in the order of their writing; `undefined` if the choreography aborts. */
async function run(global: Global, seed: number) {
  const participants = Object.fromEntries(
    Object.entries(players).filter(([role]) => role in global.roles),
  );
  const scripts = scriptsOf(global);
  const world = new Simulation(seed, { tags: true, network: { latency: [0, 2] } });
  world.addAccountWithDevices(Object.values(participants).flat());
  const note = vi.spyOn(SharedChoices.prototype, "note");
  const trial = { ...trialOf({ scripts, begin: () => ({ participants }) }), server: players.p };
  const roles = await world.start(trial, 1);
  const written: SignedEvent[] = [];
  const ledgers = world.devices.flatMap(({ id, ledger: account, ledgers: all }) =>
    [...all].flatMap(([session, ledger]) => (ledger === account ? [] : { id, session, ledger })),
  );
  for (const { id, ledger } of ledgers)
    ledger.subscribe((event) => void (event.author === id && written.push(event)));
  const ends = await world.run(roles);
  const noted = note.mock.contexts as SharedChoices[];
  const size = (choices: SharedChoices) => noted.filter((each) => each === choices).length;
  const [choices] = noted.toSorted((one, other) => size(other) - size(one));
  note.mockRestore();
  const [server] = ledgers;
  const session = server && sessionOn(server.ledger, server.session);
  if (!server || !session || ends.some(({ error }) => error)) return undefined;
  for (const { bytes } of written) server.ledger.append(bytes);
  return { ledger: server.ledger, session, scripts, written, choices };
}

function without(ledger: Ledger, later: readonly SignedEvent[]): Ledger {
  const hidden = new Set(later.map(({ hash }) => hash));
  const events: Ledger["events"] = (filter) =>
    ledger
      .events(filter)
      .filter(({ hash, step }) => !hidden.has(hash) && !/^(confirmed|completed)\./.test(step));
  return { state: ledger.state, events } as Ledger;
}

function* faultsOf({
  ledger,
  session,
  scripts,
  written,
  choices,
}: NonNullable<Awaited<ReturnType<typeof run>>>) {
  const past = new CausalPast(ledger);
  const moments = [...written.keys()].filter((at) => written.slice(at, at + 1).some(isMessage));
  for (const at of [...moments, written.length]) {
    const later = written.slice(at);
    const isEnd = later.length === 0;
    const env = { ledger: without(ledger, later), session, scripts, past };
    const course = new LedgerView(env, isEnd || at % 2 === 0 ? choices : undefined);
    for (const script of Object.values(scripts))
      for (const device of membersOf(session.participants, script.role)) {
        const next = later.find((event) => event.author === device && isMessage(event));
        const [all, needed] = (["all", "needed"] as const).map(
          (counted) => trace(course, script, device, counted)?.left,
        );
        if (!all || !needed) yield `no path fits ${device}`;
        else if (next && !all.maySend) yield `${device} still sends ${next.step}`;
        else if (!next && needed.mustSend && script.role !== "f") yield `${device} need not send`;
        else if (isEnd && needed.maySend) yield `${device} is awaited after the last message`;
      }
  }
}

it.each([
  ["choreographies", randomChoreography],
  ["callers", randomCaller],
])("knows who has a message left in random %s", { timeout: 1e9 }, async (_, make) => {
  const faults: string[] = [];
  let completed = 0;
  for (let seed = first; seed < first + count; seed += 1) {
    const global = make(seed);
    if (checkGlobal(global).length > 0 || isBlurred(global)) continue;
    const played = await run(global, seed);
    if (played === undefined) continue;
    completed += 1;
    const [fault] = faultsOf(played);
    if (fault !== undefined) faults.push(`seed ${seed}: ${fault}: ${global.session}`);
  }
  console.info(`${completed} of ${count} programs completed`);
  expect(faults).toEqual([]);
  expect(completed).toBeGreaterThan(count / 5);
});
