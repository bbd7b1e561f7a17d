import type { ComponentChildren } from 'preact';
import { useId, useRef, useState } from 'preact/hooks';
import type { ActionJson } from '../../../features/console/contract.ts';
import { fetchView, type Query, saveFile } from '../api.ts';
import { isAllowed, isRunning, showFailure, startAction } from '../store.ts';
import { Icon } from './icon.tsx';

interface ActionButtonProps {
  action: ActionJson;
  label: string;
  /** Tells apart the buttons of several rows for a screen reader. */
  subject?: string;
  isPrimary?: boolean;
}

/** Absent unless the console allows the action. It is never `disabled`, which would drop the keyboard's focus. */
export function ActionButton({ action, label, subject, isPrimary }: ActionButtonProps) {
  if (!isAllowed(action.kind)) return null;
  const isBusy = isRunning(action);
  return (
    <button
      type="button"
      class={isPrimary === true ? 'primary' : undefined}
      aria-label={subject === undefined ? undefined : `${label} ${subject}`}
      aria-disabled={isBusy}
      onClick={() => void (isBusy || startAction(action, label))}
    >
      {isBusy && <Icon name="active" />}
      {label}
    </button>
  );
}

interface ConfirmButtonProps extends Omit<ActionButtonProps, 'action'> {
  question: string;
  onConfirm: (form: FormData) => void;
  children: ComponentChildren;
}

/** Asks before an action that starts or stops deliveries. */
export function ConfirmButton({ label, subject, question, onConfirm, isPrimary, children }: ConfirmButtonProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  const confirm = (event: SubmitEvent) => {
    event.preventDefault();
    dialog.current?.close();
    onConfirm(new FormData(event.target as HTMLFormElement));
  };
  return (
    <>
      <button
        type="button"
        aria-label={subject === undefined ? undefined : `${label} ${subject}`}
        onClick={() => dialog.current?.showModal()}
      >
        {label}
      </button>
      <dialog ref={dialog} aria-labelledby={id}>
        <form class="stack" onSubmit={confirm}>
          <h2 id={id}>{question}</h2>
          {children}
          <div class="buttons">
            <button type="button" onClick={() => dialog.current?.close()}>
              Cancel
            </button>
            <button type="submit" class={isPrimary === true ? 'primary' : 'danger'}>
              {label}
            </button>
          </div>
        </form>
      </dialog>
    </>
  );
}

export const DownloadButton = ({
  view,
  query,
  label,
}: {
  view: 'history' | 'template';
  query: Query;
  label: string;
}) => <SaveButton label={label} save={async () => saveFile((await fetchView(view, query)).data)} />;

export function SaveButton({
  label,
  subject,
  save,
}: Pick<ActionButtonProps, 'label' | 'subject'> & { save: () => Promise<void> }) {
  const [isBusy, setBusy] = useState(false);
  const download = async () => {
    setBusy(true);
    await save().catch((error: unknown) => showFailure(label, error));
    setBusy(false);
  };
  return (
    <button
      type="button"
      aria-label={subject === undefined ? undefined : `${label} ${subject}`}
      aria-disabled={isBusy}
      onClick={() => void (isBusy || download())}
    >
      <Icon name={isBusy ? 'active' : 'download'} />
      {label}
    </button>
  );
}
