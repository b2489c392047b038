/**
 * Four honest devices, two proposals, and news that comes in an unlucky order: a quorum is ready for the first
 * proposal, and nobody knows it until all have gone on to another round. Random lives hardly ever get there.
 */
import type { Constitution } from "../../../runtime/account/constitution.ts";
import { constitution } from "./statements.ts";
import type { Kind, Statement } from "./statements.ts";
import type { Rules } from "./model.ts";
import { MembershipWorld } from "./world.ts";
import type { Device } from "./world.ts";

type Stage = "wanted" | "approved" | "ready";

export function splitVote(kind: Kind, rules: Rules): "decided" | "frozen" {
  const world = new MembershipWorld(kind, rules, 4);
  const all = [...world.devices.values()];
  const [ann, ben, cleo, dan] = all;
  if (!ann || !ben || !cleo || !dan) throw new Error("there are four");
  const successors = ["n1", "n2"].map((id) => constitution(world.first, [...all.map(idOf), id]));
  const [first, second] = successors.toSorted((a, b) => (a.hash < b.hash ? -1 : 1));
  if (!first || !second) throw new Error("there are two");
  for (const { hash } of successors) world.wanted.add(hash);
  const proposals: Statement[] = [
    { kind: "proposal", by: ann.id, next: first },
    { kind: "proposal", by: dan.id, next: second },
  ];
  const step = (...devices: readonly Device[]): void => devices.forEach((one) => world.step(one));
  const said = (device: Device, round: number, stage: Stage): readonly Statement[] =>
    device.log.filter((one) => {
      const isOwn = one.kind === "support" && one.by === device.id;
      return isOwn && one.support.round === round && one.support.stage === stage;
    });
  const hears = (device: Device, stage: Stage, round: number, ...from: Device[]) =>
    world.tell(
      device,
      from.flatMap((other) => said(other, round, stage)),
    );

  const wishes = (next: Constitution, ...from: Device[]): readonly Statement[] =>
    from.flatMap((other) =>
      said(other, 0, "wanted").filter(
        (one) => one.kind === "support" && one.support.choice === next.hash,
      ),
    );

  // All want both, and have heard of one quorum each.
  for (const one of all) world.tell(one, proposals);
  step(...all, ...all);
  for (const one of [ann, ben, cleo]) world.tell(one, wishes(first, ann, ben, cleo));
  world.tell(dan, wishes(second, ann, ben));
  step(...all);
  hears(dan, "approved", 0, ann, ben);
  step(dan);
  for (const one of all) hears(one, "approved", 0, ...all);
  step(ann, ben, cleo);
  for (const one of all) hears(one, "wanted", 0, ...all);
  // Three are ready for the first. Each knows of two.
  hears(ann, "ready", 0, ben, dan);
  hears(ben, "ready", 0, cleo, dan);
  hears(cleo, "ready", 0, ann, dan);
  hears(dan, "ready", 0, ann, ben);
  step(...all);
  for (const one of all) hears(one, "approved", 1, ...all);
  step(...all);
  for (const one of [cleo, dan]) hears(one, "ready", 1, ...all);
  step(cleo, dan);
  for (const one of [ann, ben]) hears(one, "ready", 0, ...all);
  step(ann, ben);
  for (let round = 0; round < 10; round += 1) {
    for (const one of all) for (const other of all) world.tell(one, [...other.log]);
    step(...all);
  }
  return all.every(({ replica }) => replica.constitution !== world.first) ? "decided" : "frozen";
}

function idOf({ id }: Device): string {
  return id;
}
