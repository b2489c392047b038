/** A server that opens claims up to the number in each message, and answers with what its inboxes then cost. */
import assert from "node:assert/strict";
import { medianMs } from "../timing.ts";
import { forClaims } from "./office.ts";
import { CLAIMS_PER_MANAGER, servedOffice } from "./served-office.ts";

export interface InboxCost {
  readonly userMs: number;
  readonly pageMs: number;
  /** Added since the store was empty. It includes the full cache, and the code that was compiled meanwhile. */
  readonly heapBytes: number;
}

const QUERIES = 300;
/** A prime, which spreads the queries over the users. */
const STRIDE = 7919;

const [store = "", page] = process.argv.slice(2);
const office = await servedOffice(store, async (cents) => cents);
const emptyBytes = heapBytes();
let open = 0;

process.on("disconnect", () => void office.close().finally(() => process.exit()));
process.on("message", (size: number) => void measure(size).then((cost) => process.send?.(cost)));
process.send?.("ready");

async function measure(size: number): Promise<InboxCost> {
  await forClaims(open, size, office.start);
  open = size;
  await office.rested();
  let claim = 0;
  return {
    userMs: await queryMs(CLAIMS_PER_MANAGER, () => office.inbox((claim += STRIDE) % size)),
    pageMs: await queryMs(Number(page), () => office.page(Number(page))),
    heapBytes: heapBytes() - emptyBytes,
  };
}

/** The first pass warms up, and checks the number of prompts. */
async function queryMs(length: number, query: () => Promise<readonly unknown[]>): Promise<number> {
  for (let done = 0; done < QUERIES; done += 1) assert.equal((await query()).length, length);
  return medianMs(QUERIES, query);
}

function heapBytes(): number {
  globalThis.gc?.();
  return process.memoryUsage().heapUsed;
}
