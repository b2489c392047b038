/** Writes the announcements that `moves.ts` reads. */
import { signatures } from "../../../../runtime/crypto/signature.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import { hashUrl } from "./moves.ts";
import type { Move, Moves } from "./moves.ts";

/** The encrypted messages for the two relays. */
export function announceMove(
  moves: Moves,
  from: string,
  to: string,
  epoch: number,
): Readonly<Record<Move["kind"], Uint8Array>> {
  const { device, room } = moves.options;
  const serial = Math.max(epoch, (moves.valid()[0]?.serial ?? 0) + 1);
  const seal = (kind: Move["kind"]): Uint8Array => {
    const move = { version: 2, author: device.id, kind, serial, from: hashUrl(from), to } as const;
    const signature = signatures.sign(device.signing.secretKey, moves.signed(move));
    return room.seal(encode({ ...move, signature }));
  };
  return { departure: seal("departure"), arrival: seal("arrival") };
}
