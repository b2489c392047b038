/** The first part of `npm start`. It reads a built-in protocol's source, so it needs a built clone. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { DKD, clone, tour } from "./tour.ts";

tour(readFileSync(join(clone, DKD), "utf8"), console.log);
console.log("\n4. An account runs these scripts whenever it derives a key\n");
