import type { ComponentChildren, JSX } from 'preact'
import { useId, useLayoutEffect, useRef } from 'preact/hooks'
import { Icon } from './Icon.tsx'

type Props = { title: string; open: boolean; onClose(): void; children: ComponentChildren }

/** A modal dialog. The browser traps the focus, and returns it when the dialog closes. */
export function Dialog({ title, open, onClose, children }: Props): JSX.Element {
  const id = useId()
  const element = useRef<HTMLDialogElement>(null)
  useLayoutEffect(() => (open ? element.current?.showModal() : element.current?.close()), [open])
  return (
    <dialog ref={element} class="card" aria-labelledby={id} onClose={onClose}>
      <div class="card-head">
        <h2 id={id}>{title}</h2>
        <button type="button" class="icon-button" aria-label="Close" onClick={onClose}>
          <Icon name="close" />
        </button>
      </div>
      {open && children}
    </dialog>
  )
}
