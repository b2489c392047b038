/** What if it were otherwise? Each change runs the protocol again. */
import type { JSX } from "preact";
import type { DeviceFault } from "aura-choreography/simulator";
import type { Moment, ShownRun, ShownStep, PlayedWorld } from "../model.ts";

interface WhatIfProps {
  readonly world: PlayedWorld;
  readonly run: ShownRun;
  readonly moment: Moment | undefined;
  readonly choices: readonly ShownStep[];
  readonly change: (world: PlayedWorld) => void;
}

export function WhatIf({ world, run, moment, choices, change }: WhatIfProps): JSX.Element {
  const { scenario, branches } = world;
  const { faults, network } = scenario;
  const [, slowest] = network.latency ?? [0, 0];
  const device = run.lanes[moment?.lane ?? 0]?.device ?? "";
  const withFaults = (all: readonly DeviceFault[]): void =>
    change({ ...world, scenario: { ...scenario, faults: all } });
  const add = (fault: DeviceFault): void =>
    withFaults([...faults.filter((each) => faultText(each) !== faultText(fault)), fault]);
  const offered = faultsAt(moment, [device]);
  return (
    <fieldset>
      <legend>What if …</legend>
      <label>
        a message took up to{" "}
        <input
          type="number"
          min="0"
          max="50"
          value={slowest}
          onChange={(event) => {
            const most = Math.max(0, Math.min(50, Math.round(Number(event.currentTarget.value))));
            const latency = [Math.min(1, most), most] as const;
            change({ ...world, scenario: { ...scenario, network: { ...network, latency } } });
          }}
        />{" "}
        epochs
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

/** What could go wrong with a device in this moment. */
function faultsAt(moment: Moment | undefined, devices: readonly string[]): readonly DeviceFault[] {
  const crash = { kind: "crash", devices, at: moment?.epoch ?? 0 } as const;
  const step = moment?.slot?.label;
  if (step === undefined) return [crash];
  return [crash, { kind: "mute", devices, at: 0, step }, { kind: "corrupt", devices, at: 0, step }];
}

function faultText({ kind, devices, at, step, aim }: DeviceFault): string {
  const who = devices.join(", ");
  if (aim !== undefined) return `${who}: ${kind} at step ${aim.step}`;
  if (kind === "crash") return `${who} lost power in epoch ${at}`;
  if (step === undefined) return `${who}: ${kind} from epoch ${at}`;
  return kind === "corrupt" ? `${who} lied in ${step}` : `${who} went silent from ${step} on`;
}
