/** Writes a server's store and a client's folder in mid-session. Argument: the version of their layout, which must be new. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { webSession } from "../web-session.ts";
import { pack } from "./archive.ts";

const folder = mkdtempSync(join(tmpdir(), "aura-fixture-"));
let onOrder = (): void => undefined;
const isOrdering = new Promise<void>((resolve) => (onOrder = resolve));
const { close } = await webSession(folder, () => new Promise(() => onOrder()), "ann");
await isOrdering;
await close();
pack(folder, `test/compat/fixtures/web-${process.argv[2]}.json.br`);
rmSync(folder, { recursive: true });
