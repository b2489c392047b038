/** Finds the stored session that an operator names on the command line. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { ServiceReader, StoredSession } from "../../hosts/server/store/store-reader.ts";
import { printable } from "../../runtime/event/show.ts";
import { invalid } from "./access.ts";
import { entryOf } from "./entry.ts";
import type { Entry } from "./entry.ts";

export interface FoundSession extends StoredSession {
  /** The summary that `aura sessions` prints. */
  readonly entry: Entry;
}

/**
 * Returns the only session that matches `id`, and fails if there are none or several.
 * @param services a reader for each service whose sessions share the store
 * @param id an id passed to `service.start`, an open room's name, or a prefix of a row id or
 * session id. Errors never print it, since the user may have passed a secret key by mistake
 */
export async function findSession(
  services: readonly ServiceReader[],
  id: string,
  protocolName: string | undefined,
): Promise<FoundSession> {
  const found: FoundSession[] = [];
  let failure: ProtocolError | undefined;
  for (const service of services)
    for (const rowId of await service.find(id))
      try {
        const stored = await service.read(rowId);
        const protocol = stored?.receipt?.protocol ?? (await service.protocol());
        if (stored !== undefined)
          found.push({ ...stored, entry: entryOf(rowId, stored.manifest, protocol) });
      } catch (error) {
        if (!(error instanceof ProtocolError)) throw error;
        failure ??= error;
      }
  const matches = filterByProtocol(found, protocolName);
  const [session, other] = matches;
  if (session === undefined)
    throw (
      failure ??
      invalid(
        "the store has no session with that id",
        "Leave out the id for a list. An ended session is deleted after the server's retention",
      )
    );
  if (other === undefined) return session;
  const names = matches.map(
    ({ entry }) => `${(entry.session ?? entry.key).slice(0, 16)} (${entry.protocol ?? "?"})`,
  );
  throw invalid(
    "several sessions have that id",
    printable(`Pass --protocol, or one of these ids: ${names.join(", ")}`),
  );
}

/**
 * Keeps the sessions of the wanted protocol, if one is named. If none matches, returns those whose
 * protocol is unknown.
 */
function filterByProtocol(
  found: readonly FoundSession[],
  protocolName: string | undefined,
): readonly FoundSession[] {
  if (protocolName === undefined) return found;
  const exact = found.filter(({ entry }) => entry.protocol === protocolName);
  return exact.length > 0 ? exact : found.filter(({ entry }) => entry.protocol === undefined);
}
