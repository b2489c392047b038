/** A removed device that is used again. The owner's devices must neither heed it nor send it anything. */
import assert from "node:assert/strict";
import { Assembly } from "../../../../../hosts/device/documents/assembly.ts";
import { PieceCodec } from "../../../../../hosts/device/documents/pieces.ts";
import { requireHome } from "../../../../../hosts/automerge/documents/require-home.ts";
import { encode } from "../../../../../runtime/value/cbor.ts";
import { documentOf } from "../../../automerge/documents/apps.ts";
import { HOUR } from "../../world/world.ts";
import type { Life } from "../life.ts";
import { edit, record } from "./editing.ts";
import { observe } from "./invariants.ts";

/** Its application edits offline, when it cannot know of the removal, and then online. */
export async function useRemovedDevice(life: Life, id: string): Promise<void> {
  const { world } = life;
  life.note(`${id}: open after its removal`);
  world.offline(id);
  await world.run(life.startLost(id));
  await edit(life, id);
  await ignoreRemoval(life, id);
  world.online(id);
  await world.pass(life.pick([60, HOUR]));
  await edit(life, id);
  await world.pass(60);
  observe(life, id);
  world.crash(id);
  world.device(id).errors.length = 0;
  await world.pass(40);
}

/** Reads and writes the log of each key that the device has, without asking whether it is still a member. */
async function ignoreRemoval(life: Life, id: string): Promise<void> {
  const [{ world }, model] = [life, life.model.documents];
  const { account, device, relay } = requireHome(life.app(id).home, "the test");
  const client = world.relay.connect(() => true, relay?.place().url);
  const logs = client.logs?.() ?? assert.fail("the relay has no logs");
  const [field, value] = [`edit ${model.edits.length + 1}`, "Confidential forgery"];
  const { url, batch } = documentOf({ [field]: value });
  model.urls.push(url);
  life.note(`${id}: post ${model.nameOf(record(life, id, { url, field, value }))} regardless`);
  const read: Uint8Array[] = [];
  for (const key of await world.run(account.dataKeys.all())) {
    const [codec, assembly] = [new PieceCodec(key, device), new Assembly()];
    logs.read(codec.channel, "", ({ messages }) => {
      for (const opened of messages.map((message) => codec.open(message)))
        if (opened.kind === "piece") read.push(assembly.add(opened.piece) ?? new Uint8Array());
    });
    for (const { message } of codec.seal(codec.newUpload(), encode(batch)))
      await world.run(logs.append(codec.channel, message, "until-truncated"));
  }
  await logs.close();
  const plaintext = Buffer.concat(read);
  for (const made of model.edits.filter(({ hiddenFrom }) => hiddenFrom.includes(id)))
    assert(
      made.hash === undefined || plaintext.indexOf(made.hash) < 0,
      `${id} can decrypt ${model.nameOf(made)} after its removal`,
    );
}
