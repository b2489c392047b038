/** Prints the CPU time of opening the account on standard input. */
import { buffer } from "node:stream/consumers";
import { deserialize } from "node:v8";
import { openingMs } from "./aged-accounts.ts";
import type { AgedAccount } from "./aged-accounts.ts";

console.log(String(await openingMs(deserialize(await buffer(process.stdin)) as AgedAccount)));
