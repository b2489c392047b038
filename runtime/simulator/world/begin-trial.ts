/**
 * Opens the session of a trial, the fixture that gives a simulated session its participants, params
 * and inputs.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { PublicPackage } from "../../../dsl/model/keys.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import type { Device } from "../../event/device.ts";
import { openSession } from "../../origin/new-session.ts";
import type { Session } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import type { AccountKeeper } from "../../membership/keeper.ts";
import type { TimeSource } from "../../time/time-source.ts";
import { bindRoles } from "../../session/host/passed-actions.ts";
import { requireKeyless } from "../../session/keys/pin.ts";
import { hasGroupSteps } from "../../session/send/group.ts";
import { requireAccountless } from "../../session/parties/requirements.ts";
import { PARTY_KEY } from "../../session/parties/roster.ts";
import { isSealed, sealingKeysFor } from "../../session/sealing/offers.ts";
import { participantsOf } from "../trial.ts";
import type { Dealing, Setting, Trial, TrialSetting } from "../trial.ts";
import { Dealer, holdersAmong } from "./dealer.ts";
import { unknownDevice } from "./device.ts";
import { simulatedGroupKey } from "./group.ts";
import { privateRoster } from "./parties.ts";
import type { PrivateRoster } from "./parties.ts";

/** An opened session, with everything that the devices need to start their roles. */
export interface Begun {
  readonly session: Session;
  /** The scripts of all roles, with their actions bound. */
  readonly scripts: Trial["scripts"];
  /**
   * The member list of the session's private ledger. Present only if the participants share no
   * account.
   */
  readonly between?: PrivateRoster;
  /** The id of the device that acts as the server, if any. */
  readonly server?: string | undefined;
  /** Holds the devices' shares of the session's keys. */
  readonly dealer: Dealer;
  /** Returns a device's private inputs. */
  readonly inputs: (device: Device, time: TimeSource, keeper: AccountKeeper) => unknown;
  /** Returns the epoch at which a device cancels the session, or `undefined` if it never does. */
  readonly cancels: (device: Device) => number | undefined;
}

/** The dealer of a simulation's keys, and their threshold if the simulation was given one. */
interface KeySource {
  readonly dealer: Dealer;
  readonly threshold?: number | undefined;
}

/**
 * Opens a session of a trial. Each call opens a different session, because it draws a fresh nonce.
 * @param ledger holds the devices' offered sealing keys, for scripts with sealed steps
 * @throws ProtocolError `InvalidInput` if the threshold is out of range; also the errors of
 * `openSession` and of the trial's `begin`
 */
export async function beginTrial(
  trial: Trial,
  world: Setting,
  ledger?: Ledger,
  source: KeySource = { dealer: new Dealer(world.devices.map(({ id }) => id)) },
): Promise<Begun> {
  const { scripts, roles, begin } = trial;
  const { dealer } = source;
  const setting: TrialSetting = {
    ...world,
    ...present({ roles }),
    dealKey: (name, dealing) =>
      dealKey(name, dealing, participantsOf(scripts, setting), scripts, source),
  };
  const { devices, roster, threshold, random } = setting;
  if (threshold < 1 || threshold > devices.length) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: `the threshold is ${threshold}, and there are ${devices.length} devices`,
      todo: `Give a threshold from 1 to ${devices.length}`,
    });
  }
  // Called only as a check: it throws if a script still lacks an action.
  bindRoles(scripts, Object.keys(scripts), undefined);
  const begun = (await begin?.(setting)) ?? {};
  const { participants = participantsOf(scripts, setting), params = {} } = begun;
  const { inputs = () => ({}), cancels = () => undefined } = begun;
  const [script] = Object.values(scripts);
  if (script === undefined) throw new TypeError("a trial needs at least one script");
  const { server } = trial;
  const ids = devices.map(({ id }) => id);
  if (server !== undefined && !ids.includes(server)) throw unknownDevice(server, ids);
  if (server !== undefined) requireKeyless({ name: script.protocol, scripts }, "a server");
  const packages = script.keys?.map(
    (name) => [name, packageFor(name, participants, source)] as const,
  );
  dealer.noteUse(script.keys ?? []);
  const keys = packages && Object.fromEntries(packages);
  if (trial.parties === true || server !== undefined) {
    requireAccountless({ name: script.protocol, scripts });
    const players = devices.filter(({ id }) => Object.values(participants).flat().includes(id));
    const between = await privateRoster(players, scripts);
    const sealingKeys = isSealed(Object.values(scripts))
      ? Object.fromEntries(players.map(({ id }) => [id, PARTY_KEY]))
      : undefined;
    const about = { params, participants, nonce: random(16), sealingKeys, keys };
    return {
      session: openSession({ roster: between.roster, script, ...about }),
      scripts,
      dealer,
      inputs,
      cancels,
      between,
      server,
    };
  }
  const sealingKeys = ledger && sealingKeysFor(Object.values(scripts), participants, ledger);
  const groupKey = hasGroupSteps(Object.values(scripts)) ? simulatedGroupKey : undefined;
  const about = { params, participants, nonce: random(16), sealingKeys, groupKey, keys };
  const session = openSession({ roster, script, ...about });
  return { session, scripts, dealer, inputs, cancels };
}

/** Implements `TrialSetting.dealKey`. */
function dealKey(
  name: string,
  dealing: Dealing | undefined,
  participants: Participants,
  scripts: Trial["scripts"],
  source: KeySource,
): PublicPackage {
  const names = Object.values(scripts)[0]?.keys ?? [];
  if (!names.includes(name))
    throw new ProtocolError({
      code: "InvalidInput",
      what: `the choreography's header has no key '${name}'`,
      todo:
        names.length === 0
          ? "Add it to keys in the header"
          : `Pass dealKey one of ${names.join(", ")}`,
    });
  return dealing === undefined
    ? packageFor(name, participants, source)
    : source.dealer.choose(name, dealing);
}

function packageFor(
  name: string,
  participants: Participants,
  { dealer, threshold }: KeySource,
): PublicPackage {
  const members = holdersAmong(participants);
  return dealer.packageFor(name, {
    members,
    threshold: threshold === undefined ? undefined : Math.min(threshold, members.length),
  });
}
