/** Keeps a device from opening a session with a device that is older than version 0.5. */
import { allNodes } from "../../../dsl/projection/script.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { isOver } from "../../account/sessions.ts";
import type { Device } from "../../event/device.ts";
import type { Session } from "../../event/session.ts";
import { UPGRADE_WAIT, outdatedError, readsComputed } from "../../ledger/format-support.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { outdatedPlayers } from "../../origin/script-rules.ts";
import { anySignal } from "../../time/signals.ts";
import type { TimeSource } from "../../time/time-source.ts";
import { waitUntil } from "../../time/wait-until.ts";
import { tellError } from "../journal/orphan.ts";
import type { OrphanHandlers } from "../journal/orphan.ts";

interface Host extends OrphanHandlers {
  readonly device: Device;
  readonly ledger: Ledger;
  readonly time: TimeSource;
  readonly off?: AbortSignal;
}

/** Whether the script has a wait that a silent participant could have vetoed. */
export function hasVeto({ steps }: Script): boolean {
  return allNodes(steps).some((node) =>
    node.instruction === "RunSubProtocol"
      ? hasVeto(node.script)
      : node.instruction === "WaitEpochs" && node.vetoedBy !== undefined,
  );
}

/**
 * Returns the participants whose upgrade this device's roles wait for. A session that is already open
 * goes on if it can, because its peers' deadlines and cooldowns run meanwhile. It waits only for a
 * device that would blame this one, and never if a cooldown would take that silence for consent.
 * @param scripts the scripts of all roles
 */
export function awaitedUpgrades(
  ledger: Ledger,
  session: Pick<Session, "id" | "participants">,
  scripts: readonly Script[],
  self: string,
): readonly string[] {
  const [script] = scripts;
  const outdated = script === undefined ? [] : outdatedPlayers(ledger, script, session, self);
  if (outdated.length === 0 || ledger.state.session(session.id) === undefined) return outdated;
  return scripts.some(hasVeto) ? [] : outdated.filter((id) => !readsComputed(ledger, id));
}

/**
 * Waits for the {@link awaitedUpgrades}. An open session must not be lost because its devices are
 * upgraded one after another. So it is reported, and waits until it ends or the run is cancelled.
 * @returns `undefined` if there is nothing to wait for
 * @throws ProtocolError `Outdated` for a new session, of which nothing has been written
 */
export function awaitUpgrades(
  host: Host,
  session: Session,
  scripts: readonly Script[],
  run: { readonly signal?: AbortSignal; readonly isDeclined?: boolean },
): Promise<void> | undefined {
  const outdated = (): readonly string[] =>
    awaitedUpgrades(host.ledger, session, scripts, host.device.id);
  if (run.isDeclined === true || outdated().length === 0) return undefined;
  const signal = anySignal([run.signal ?? [], host.off ?? []].flat());
  return waitForPlayers(host, session, outdated, signal);
}

async function waitForPlayers(
  host: Host,
  session: Session,
  outdated: () => readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const { ledger, time, device } = host;
  const mayRun = (): boolean => {
    const state = ledger.state.session(session.id);
    return outdated().length === 0 || (state !== undefined && isOver(state));
  };
  const until = (epoch: number): Promise<boolean> =>
    waitUntil(mayRun, {
      watch: (wake) => ledger.subscribe(wake),
      deadline: { time, epoch: Math.min(epoch, session.expires ?? Infinity) },
      signal,
    });
  if (await until(time.epoch() + UPGRADE_WAIT)) return;
  const where = { protocol: session.protocol, device: device.id };
  const error = outdatedError(`the session ${session.id}`, outdated(), where);
  if (ledger.state.session(session.id) === undefined) throw error;
  if (signal.aborted) return;
  tellError(error, host);
  await until(Infinity);
}
