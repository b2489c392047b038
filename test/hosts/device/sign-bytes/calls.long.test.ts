/** `signBytes` and `verifyingKey`, as an application uses them. */
import { expect, it } from "vitest";
import { MAX_SIGNED_BYTES } from "../../../../protocols/signing/bytes-signing.ts";
import { EVENT_LIMITS } from "../../../../runtime/event/envelope.ts";
import { openedStep } from "../../../../runtime/event/record.ts";
import { toHex } from "../../../../runtime/index.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import { found } from "../../../runtime/stage.ts";
import { Scene, of } from "../account/scene.ts";
import { DEVICES, MESSAGE, isValid, withToken } from "./scene.ts";

async function signs(w: Scene, by: string, key: Uint8Array, message = MESSAGE): Promise<void> {
  const { signature, publicKey } = await w.run(w.home(by).signBytes("token", message));
  expect(publicKey).toEqual(key);
  expect(isValid(key, message, signature)).toBe(true);
}

it.each([of(1, "laptop"), of(2, ...DEVICES), of(3, ...DEVICES)])(
  "signs messages of every size with $threshold of $members",
  async (sharing) => {
    const w = await Scene.create(DEVICES);
    const laptop = w.home("laptop");
    await w.run(laptop.makeKey("token", sharing));
    const key = await w.run(w.home("phone").verifyingKey("token"));
    for (const size of [0, 33, MAX_SIGNED_BYTES])
      await signs(w, "laptop", key, new Uint8Array(size).fill(7));
    await expect(
      w.run(laptop.signBytes("token", new Uint8Array(MAX_SIGNED_BYTES + 1)), 0),
    ).rejects.toMatchObject({
      code: "InvalidInput",
      what: "signing bytes refuses more than 60000 bytes",
    });
  },
);

it("keeps its key through a resharing, a removal and a recovery, but not a replacement", async () => {
  const w = await withToken(["bob"]);
  const laptop = w.home("laptop");
  const key = await w.run(laptop.verifyingKey("token"));
  await w.run(laptop.entrust("token", of(1, "bob")));
  await w.run(laptop.reshare("token"));
  await signs(w, "phone", key);
  await w.run(laptop.removeDevice("tablet"));
  await signs(w, "laptop", key);
  await w.close(...DEVICES);
  await w.run((await w.recover("bob", "new")).recovered);
  await signs(w, "new", key);
  await w.run(w.home("new").replaceKey("token"));
  const replaced = await w.run(w.home("new").verifyingKey("token"));
  expect(replaced).not.toEqual(key);
  await signs(w, "new", replaced);
});

it("asks only the other signers, and only their policy.signBytes", async () => {
  const w = await withToken();
  const devices = ["laptop", "phone"];
  const sign = () => w.run(w.home("laptop").signBytes("token", MESSAGE, { devices }));
  await sign();
  expect(DEVICES.map((name) => w.device(name).questions.splice(0))).toEqual([
    [],
    [{ kind: "signBytes", about: { keyset: "token", message: MESSAGE, coordinator: "laptop" } }],
    [],
  ]);
  w.device("phone").policy = { signBytes: () => false };
  await expect(sign()).rejects.toMatchObject({ reason: "Declined", blamed: [] });

  await w.close("phone");
  const asked: unknown[] = [];
  await w.open("phone", { policy: { sign: (request) => asked.push(request) > 0 } });
  await expect(sign()).rejects.toThrow("it has no policy.signBytes function");
  expect(asked).toEqual([]);
});

it("signs the given bytes, although the caller and a policy overwrite theirs", async () => {
  const w = await withToken();
  w.device("phone").policy = { signBytes: ({ message }) => message.fill(0).length > 0 };
  const buffer = Buffer.from(MESSAGE);
  const signing = w.home("laptop").signBytes("token", buffer, { devices: ["laptop", "phone"] });
  buffer.fill(1);
  const { signature, publicKey } = await w.run(signing);
  expect(isValid(publicKey, MESSAGE, signature)).toBe(true);
});

it("leaves room for 64 signers in the opening event of the longest message", async () => {
  const w = await withToken();
  await w.run(w.home("laptop").signBytes("token", new Uint8Array(MAX_SIGNED_BYTES)));
  const { ledger } = w.on("laptop").agent;
  const { id } = found(
    ledger.state.sessions().find(({ protocol }) => protocol === "bytes-signing"),
  );
  const { bytes } = found(ledger.events({ session: id, step: openedStep })[0]);
  const names = 64 * encode("x".repeat(32)).length;
  expect(bytes.length + names).toBeLessThan(EVENT_LIMITS.maxBytes);
});

it("asks policy.signBytes again after a signer's restart", async () => {
  const w = await withToken();
  await w.close("tablet");
  w.device("phone").policy = { signBytes: () => new Promise(() => undefined) };
  const signing = w.home("laptop").signBytes("token", MESSAGE, { pace: 10 });
  await w.pass(5);
  w.crash("phone");
  w.device("phone").policy = {};
  await w.open("phone");
  const { signature, publicKey } = await w.run(signing);
  expect(isValid(publicKey, MESSAGE, signature)).toBe(true);
  expect(w.takeQuestions("phone")).toEqual(["signBytes", "signBytes"]);
});

it("shows a guardian the key, but neither the bytes nor their signature", async () => {
  const w = await withToken(["bob"]);
  await w.run(w.home("laptop").entrust("token", of(1, "bob")));
  const { signature, publicKey } = await w.run(w.home("laptop").signBytes("token", MESSAGE));
  await w.settle();
  expect(await w.run(w.home("bob").verifyingKey("token"), 0)).toEqual(publicKey);
  const { ledger } = w.on("bob").agent;
  const events = ledger.state.sessions().flatMap(({ id }) => ledger.events({ session: id }));
  expect(events.map(({ type }) => type)).toContain("FinalizeSignature");
  const seen = events.map(({ bytes }) => toHex(bytes)).join();
  for (const hidden of [MESSAGE, signature.subarray(0, 32), signature.subarray(32)])
    expect(seen).not.toContain(toHex(hidden));
});

it("names the cause of each mistake", async () => {
  const w = await Scene.create(["laptop", "phone"]);
  const [laptop, phone] = [w.home("laptop"), w.home("phone")];
  await w.run(laptop.makeKey("token", of(1, "laptop")));
  await w.settle();
  const mistakes: readonly (readonly [() => Promise<unknown>, string, string])[] = [
    [
      () => phone.signBytes("token", MESSAGE),
      "InvalidState",
      "has no share of the account's token key",
    ],
    [
      () => laptop.signBytes("tokn", MESSAGE),
      "InvalidState",
      "no tokn key; it has these keys: token",
    ],
    [() => laptop.verifyingKey("tokn"), "InvalidState", "no tokn key; it has these keys: token"],
    [() => laptop.signBytes("token", "text" as never), "InvalidInput", "takes a Uint8Array"],
    [() => laptop.signBytes(MESSAGE as never, MESSAGE), "InvalidInput", "takes the name of a key"],
  ];
  for (const [call, code, what] of mistakes)
    await expect(w.run(call(), 0)).rejects.toMatchObject({
      code,
      what: expect.stringContaining(what),
    });
});

it("lists a waiting call, and withdraws its question when the caller cancels or is removed", async () => {
  const w = await withToken();
  const questions: AbortSignal[] = [];
  w.device("phone").policy = {
    signBytes: (_, { signal }) => new Promise(() => questions.push(signal)),
  };
  const ask = async (options: { readonly signal?: AbortSignal }) => {
    const failure = w
      .home("tablet")
      .signBytes("token", MESSAGE, { devices: ["tablet", "phone"], pace: 100, ...options })
      .catch((error: unknown) => error);
    await w.pass(5);
    return { failure };
  };
  const cancel = new AbortController();
  const { failure } = await ask({ signal: cancel.signal });
  expect((await w.home("tablet").status()).pending).toMatchObject([
    { subject: "signing bytes", waitingFor: ["phone"] },
  ]);
  cancel.abort();
  expect(await w.run(failure)).toMatchObject({ reason: "Cancelled" });
  await ask({});
  expect(questions.map(({ aborted }) => aborted)).toEqual([true, false]);
  w.crash("tablet");
  await w.run(w.home("laptop").lost("tablet"));
  expect(questions.map(({ aborted }) => aborted)).toEqual([true, true]);
});
