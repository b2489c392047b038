/** An application's writes, each with a unique mark that the observer searches for. */
import assert from "node:assert/strict";
import type { Home } from "../../../../../hosts/device/index.ts";
import { utf8ToBytes } from "../../../../../runtime/crypto/hash.ts";
import { checkout } from "../../../../fixtures/protocols/checkout/generated/checkout.protocol.ts";
import type { Life } from "../life.ts";
import { MARK } from "./observer.ts";

/** The devices that a status shows as lost. A user who refuses a recovery goes on with them. */
async function shownAsLost({ model }: Life, home: Home): Promise<readonly string[]> {
  const { losses, recoveries } = await home.status();
  const recovered = recoveries.flatMap(({ state, remove }) =>
    state === "committed" ? remove : [],
  );
  return [...losses.map(({ lost }) => lost), ...(model.refusers.has(home.id) ? [] : recovered)];
}

export interface Writing {
  /** The devices that the writer's own user has reported lost. */
  readonly reported?: readonly string[];
}

export async function encryptMark(
  life: Life,
  home: Home,
  { reported = [], suffix = [] }: Writing & { readonly suffix?: readonly number[] } = {},
): Promise<void> {
  const { observer, model } = life;
  const mark = observer.newMark();
  const plaintext = Uint8Array.from([...utf8ToBytes(mark), ...suffix]);
  const knowledge = observer.knowledgeOf(home, [...reported, ...(await shownAsLost(life, home))]);
  const ciphertext = await home.encrypt(plaintext);
  model.ciphertexts.push({ plaintext, ciphertext, readers: new Set([home.id]) });
  observer.addCiphertext(knowledge, mark, ciphertext);
}

/** Runs a session with one mark in its params, and another in a payload. */
export async function orderMarks(
  life: Life,
  home: Home,
  shop: string,
  {
    reported = [],
    ...options
  }: Writing & { readonly signal?: AbortSignal; readonly pace?: number },
): Promise<void> {
  const { observer } = life;
  const [item, address] = [observer.newMark(), observer.newMark()];
  const knowledge = observer.knowledgeOf(home, [...reported, ...(await shownAsLost(life, home))]);
  for (const mark of [item, address]) observer.addSessionMark(knowledge, mark, [shop]);
  const order = { params: { item }, inputs: { address }, ...options };
  const { result } = home.start(checkout, { participants: { customer: home.id, shop }, ...order });
  assert.deepEqual(await result, { order: `${item} to ${address}` });
}

/** Among members, the caller checks the outcome. A failed order of a contact goes to `onError`. */
export function handleOrders(home: Home): void {
  home.handle(
    checkout,
    ({ session }) => ({
      inputs: { cents: 450 },
      ...(session.params.item.startsWith(MARK) && { onRun: () => undefined }),
    }),
    { with: ["device", "guardian", "contact"] },
  );
}
