import type { RecoveryKit } from "aura-choreography/agent";
import type { ReactNode } from "react";

/** The page to print. It has everything that a recovery needs, for a reader years from now. */
export function Sheet({
  kit: { id, words, relay },
  onNext,
}: {
  kit: RecoveryKit;
  onNext: () => void;
}): ReactNode {
  return (
    <main className="card alone wide sheet">
      <h1>Your recovery kit for Notes</h1>
      <p>
        <strong>Anyone who has this page can read your notes and take your account.</strong> Keep it
        somewhere safe, away from your devices. It stays valid when they change.
      </p>
      <ol translate="no">
        {words.map((word, index) => (
          <li key={index}>{word}</li>
        ))}
      </ol>
      <dl>
        <dt>Relay address</dt>
        <dd>{relay}</dd>
        <dt>Name of this kit</dt>
        <dd>{id}</dd>
      </dl>
      <p>To get your notes back, open {location.origin} and choose “I have a recovery kit”.</p>
      <footer>
        <p>Print this page or copy it by hand. You cannot see it again later.</p>
        <div className="buttons">
          <button onClick={() => print()}>Print</button>
          <button className="primary" onClick={onNext}>
            I have them on paper
          </button>
        </div>
      </footer>
    </main>
  );
}
