/**
 * The explorer's "What if" controls for latency, choices and faults. Each change simulates the
 * protocol again.
 */
import type { JSX } from "preact";
import type { DeviceFault } from "aura-choreography/simulator";
import { durationText } from "../../output/duration.ts";
import type { Moment, ShownRun, ShownStep, PlayedWorld } from "../model.ts";

/**
 * The largest latency that can be entered, in seconds. It exceeds typical deadlines of a few
 * minutes.
 */
const MAX_LATENCY = 600;

interface WhatIfProps {
  /** The scenario being edited, with the branch to force at each choice. */
  readonly world: PlayedWorld;
  readonly run: ShownRun;
  /** The selected action of the run. New faults are offered for its device, at its time or step. */
  readonly moment: Moment | undefined;
  readonly choices: readonly ShownStep[];
  /** Simulates the protocol with an edited scenario. */
  readonly change: (world: PlayedWorld) => void;
}

export function WhatIf({ world, run, moment, choices, change }: WhatIfProps): JSX.Element {
  const { scenario, branches } = world;
  const { faults, network } = scenario;
  const [, slowest] = network.latency ?? [0, 0];
  const device = run.lanes[moment?.lane ?? 0]?.device ?? "";
  // `awaitsFaults` keeps the run going until its last fault has begun, so that each one shows.
  const withFaults = (all: readonly DeviceFault[]): void =>
    change({ ...world, scenario: { ...scenario, faults: all, awaitsFaults: true } });
  const add = (fault: DeviceFault): void =>
    withFaults([...faults.filter((each) => faultText(each) !== faultText(fault)), fault]);
  const offered = [...faultsAt(moment, [device]), ...cheatersIn(run, device)];
  return (
    <fieldset>
      <legend>What if …</legend>
      <label>
        a message took up to{" "}
        <input
          type="number"
          min="0"
          max={MAX_LATENCY}
          value={slowest}
          onChange={(event) => {
            const most = Math.max(
              0,
              Math.min(MAX_LATENCY, Math.round(Number(event.currentTarget.value))),
            );
            const latency = [Math.min(1, most), most] as const;
            change({ ...world, scenario: { ...scenario, network: { ...network, latency } } });
          }}
        />{" "}
        seconds
      </label>
      {choices.map(({ label, parts }) => (
        <label>
          the choice {choices.length > 1 && label} were{" "}
          <select
            value={branches[label] ?? ""}
            onChange={({ currentTarget: { value } }) => {
              const { [label]: _, ...others } = branches;
              change({ ...world, branches: value === "" ? others : { ...others, [label]: value } });
            }}
          >
            <option value="">as decided</option>
            {parts.map((part) => (
              <option value={part.label}>{part.label}</option>
            ))}
          </select>
        </label>
      ))}
      <div>
        {offered.map((fault) => (
          <button type="button" onClick={() => add(fault)}>
            {faultText(fault)}
          </button>
        ))}
        {faults.map((fault) => (
          <button
            type="button"
            class="on"
            aria-label={`Undo: ${faultText(fault)}`}
            onClick={() => withFaults(faults.filter((each) => each !== fault))}
          >
            {faultText(fault)} ×
          </button>
        ))}
      </div>
    </fieldset>
  );
}

/**
 * Returns the faults that the user can inject at this moment: a crash, and if the moment sends a
 * message, also going silent from that step on, or corrupting the message.
 */
function faultsAt(moment: Moment | undefined, devices: readonly string[]): readonly DeviceFault[] {
  const crash = { kind: "crash", devices, at: moment?.epoch ?? 0 } as const;
  if (moment?.slot === undefined) return [crash];
  const { label: step, turn: iteration } = moment.slot;
  // `step` cannot name an iteration, so a fault in a later iteration of a loop needs `aim`.
  const from = iteration === 0 ? { step } : { aim: { step, iteration, on: "write" as const } };
  return [
    crash,
    { kind: "mute", devices, at: 0, ...from },
    { kind: "corrupt", devices, at: 0, step },
  ];
}

/** Returns the trial's cheaters, each for the selected device if that plays its role, or else for the first that does. */
function cheatersIn({ cheaters = [], lanes }: ShownRun, selected: string): readonly DeviceFault[] {
  return cheaters.flatMap((cheater) => {
    const players = lanes.filter(({ role }) => role === cheater.role).map(({ device }) => device);
    const devices = players.includes(selected) ? [selected] : players.slice(0, 1);
    return devices.length === 0 ? [] : [{ kind: "corrupt", devices, at: 0, cheater } as const];
  });
}

function faultText({ kind, devices, at, step, aim, cheater }: DeviceFault): string {
  const who = devices.join(", ");
  if (cheater !== undefined) return `${who} cheated: ${cheater.name}`;
  if (kind === "mute" && aim?.on === "write" && aim.deadlines === undefined)
    return `${who} went silent from ${aim.step} in iteration ${(aim.iteration ?? 0) + 1} on`;
  if (aim !== undefined) return `${who}: ${kind} at step ${aim.step}`;
  if (kind === "crash") return `${who} lost power after ${durationText(at)}`;
  if (step === undefined) return `${who}: ${kind} after ${durationText(at)}`;
  return kind === "corrupt"
    ? `${who} sent a corrupt ${step}`
    : `${who} went silent from ${step} on`;
}
