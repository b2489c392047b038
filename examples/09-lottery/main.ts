/** Three servers draw a winner. None reveals its number before all have committed to theirs. */
import { fleet } from "aura-choreography/testing";
import { lottery } from "./generated/lottery.protocol.ts";

const servers = ["north", "east", "west"];
const { result, events } = await fleet(...servers).play(lottery, {
  params: { tickets: ["Ann", "Ben", "Cleo"] },
  participants: { server: servers },
});
for (const { kind, device, step } of events)
  if (kind === "wrote") console.log(`${step}: ${device}`);
console.log(`Every server draws ${result}.`);
