import { isAllowed, shownJobs, startAction } from '../store.ts';
import { Button } from './buttons.tsx';
import { Icon } from './icon.tsx';
import { Note, Sentence } from './text.tsx';

function dismiss(id: string): void {
  shownJobs.value = shownJobs.value.filter((job) => job.id !== id);
}

/** The progress and results of actions. They stay across views. */
export const Jobs = () => (
  <section class="jobs" aria-label="Actions" aria-live="polite">
    {shownJobs.value.map(({ id, title, by, progress, isCancellable, outcome }) => (
      <div key={id} class={`job ${outcome?.severity ?? 'active'}`}>
        <Icon name={outcome?.severity ?? 'active'} />
        <div>
          <strong>{title}</strong>
          {typeof by === 'string' && <Note>{by}</Note>}
          <Sentence text={outcome?.message ?? progress ?? 'Running'} />
          {outcome?.details.map((text) => (
            <Sentence key={text} text={text} />
          ))}
          {outcome === null && isCancellable === true && isAllowed('cancel') && (
            <div class="buttons">
              <Button
                label="Cancel"
                subject={title}
                onClick={() => startAction({ kind: 'cancel', job: id }, 'Cancel')}
              />
            </div>
          )}
        </div>
        {outcome !== null && (
          <button type="button" class="icon-button" aria-label={`Dismiss: ${title}`} onClick={() => dismiss(id)}>
            <Icon name="close" />
          </button>
        )}
      </div>
    ))}
  </section>
);
