/** Generated scripts carry the delays of the head's `within`, in functions, constants, params and calls. */
import { expect, it } from "vitest";
import { DeviceAgent } from "../../runtime/index.ts";
import { stageOf } from "../runtime/stage.ts";
import { errand } from "./errand/generated/errand.protocol.ts";

it("completes although the recipient waits through every retry and sleep of the others", async () => {
  const { clock, device, ledger } = stageOf(3);
  const agentOf = (id: string) =>
    new DeviceAgent({ device: device(id), ledger: ledger(id), time: clock });
  const slowly = <T>(value: T): Promise<T> =>
    new Promise((resolve) => clock.at(clock.epoch() + 9, () => resolve(value)));
  const [sender, courier, recipient] = [agentOf("alice"), agentOf("bob"), agentOf("carol")];
  const started = sender.start(errand, {
    params: { tries: 4, distance: 600 },
    participants: { sender: "alice", courier: "bob", recipient: "carol" },
    actions: { sender: { Offer: () => slowly("tea") } },
  });
  const runs = [
    started,
    courier.join(await courier.invitations(errand).next(), {
      actions: {
        courier: {
          "Busy | Taken": ({ turn }) => slowly(turn < 3 ? "Busy" : "Taken"),
          Hand: { Parcel: () => slowly("tea") },
        },
      },
    }),
    recipient.join(await recipient.invitations(errand).next(), {
      actions: { recipient: { Thanks: ({ Hand }) => slowly(`thanks for the ${Hand}`) } },
    }),
  ];
  do await new Promise((resolve) => setImmediate(resolve));
  while (clock.jump());
  expect(await Promise.all(runs.map(({ result }) => result))).toEqual(
    runs.map(() => "thanks for the tea"),
  );
});
