import type { ComponentChildren } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { ActionJson } from '#features/console/contract.ts';
import { fetchView, type Query, saveFile } from '../api.ts';
import { type Fields, handleSubmit } from '../form.ts';
import { isAllowed, isRunning, showFailure, startAction } from '../store.ts';
import { Icon, type IconName } from './icon.tsx';

interface LabelProps {
  label: string;
  /** Tells apart the buttons of several rows for a screen reader. */
  subject?: string | undefined;
  isPrimary?: boolean;
}

interface ButtonProps extends LabelProps {
  icon?: IconName;
  isBusy?: boolean;
  onClick: () => unknown;
}

/** It is never `disabled`, which would drop the keyboard's focus. */
export const Button = ({ label, subject, isPrimary, icon, isBusy, onClick }: ButtonProps) => (
  <button
    type="button"
    class={isPrimary === true ? 'primary' : undefined}
    aria-label={subject === undefined ? undefined : `${label} ${subject}`}
    aria-disabled={isBusy}
    onClick={() => void (isBusy === true || onClick())}
  >
    {isBusy === true ? <Icon name="active" /> : icon && <Icon name={icon} />}
    {label}
  </button>
);

/** Absent unless the console allows the action. */
export function ActionButton({ action, ...button }: LabelProps & { action: ActionJson }) {
  if (!isAllowed(action.kind)) return null;
  return <Button {...button} isBusy={isRunning(action)} onClick={() => startAction(action, button.label)} />;
}

interface ConfirmButtonProps extends LabelProps {
  question: string;
  onConfirm: (fields: Fields) => void;
  /** False if the dialog only explains why the action is not possible. */
  canConfirm?: boolean;
  children: ComponentChildren;
}

/** Asks before an action that cannot be undone, or that overrides a choice. Its fields are empty each time it opens. */
export function ConfirmButton(props: ConfirmButtonProps) {
  const { label, subject, question, onConfirm, canConfirm = true, isPrimary, children } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  const [openings, setOpenings] = useState(0);
  useLayoutEffect(() => void (openings > 0 && dialog.current?.showModal()), [openings]);
  const confirm = handleSubmit((fields) => {
    dialog.current?.close();
    onConfirm(fields);
  });
  return (
    <>
      <Button label={label} subject={subject} onClick={() => setOpenings(openings + 1)} />
      <dialog ref={dialog} aria-labelledby={id}>
        <form key={openings} class="stack" onSubmit={confirm}>
          <h2 id={id}>{question}</h2>
          {children}
          <div class="buttons">
            <Button label="Cancel" onClick={() => dialog.current?.close()} />
            {canConfirm && (
              <button type="submit" class={isPrimary === true ? 'primary' : 'danger'}>
                {label}
              </button>
            )}
          </div>
        </form>
      </dialog>
    </>
  );
}

type DownloadProps = LabelProps & { view: 'history' | 'template'; query: Query };

export const DownloadButton = ({ view, query, ...button }: DownloadProps) => (
  <SaveButton {...button} save={async () => saveFile((await fetchView(view, query)).data)} />
);

export function SaveButton({ save, ...button }: LabelProps & { save: () => Promise<void> }) {
  const [isBusy, setBusy] = useState(false);
  const download = async () => {
    setBusy(true);
    await save().catch((error: unknown) => showFailure(button.label, error));
    setBusy(false);
  };
  return <Button {...button} icon="download" isBusy={isBusy} onClick={download} />;
}
