/** Keeps a device from running a session together with a device that is older than version 0.5. */
import type { Script } from "../../../dsl/projection/script.ts";
import { isOver } from "../../account/sessions.ts";
import type { Device } from "../../event/device.ts";
import type { Session } from "../../event/session.ts";
import { UPGRADE_WAIT, outdatedError } from "../../ledger/format-support.ts";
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

/**
 * Waits for the session's outdated participants to advertise an upgrade. A session that is already
 * on the ledger may have been stored before the upgrade, and must not be lost because its devices
 * are upgraded one after another. So it is reported, and waits until it ends or the run is cancelled.
 * @param script the script of one of this device's roles, if it has any
 * @returns `undefined` if there is nothing to wait for
 * @throws ProtocolError `Outdated` for a new session, of which nothing has been written
 */
export function awaitUpgrades(
  host: Host,
  session: Session,
  script: Script | undefined,
  run: { readonly signal?: AbortSignal; readonly isDeclined?: boolean },
): Promise<void> | undefined {
  if (script === undefined || run.isDeclined === true) return undefined;
  if (outdatedPlayers(host.ledger, script, session, host.device.id).length === 0) return undefined;
  return waitForPlayers(
    host,
    session,
    script,
    anySignal([run.signal ?? [], host.off ?? []].flat()),
  );
}

async function waitForPlayers(
  host: Host,
  session: Session,
  script: Script,
  signal: AbortSignal,
): Promise<void> {
  const { ledger, time, device } = host;
  const outdated = (): readonly string[] => outdatedPlayers(ledger, script, session, device.id);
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
