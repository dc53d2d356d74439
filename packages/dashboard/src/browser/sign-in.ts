/** The form that asks for a user and a password. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { button, htmlElement, errorNote, textField, type View } from './elements.ts';
import { failureText, NodeClient, HttpError } from './node-client.ts';

export interface SignInProps {
  readonly onSignedIn: (client: NodeClient) => void;
  /** Undefined if the page cannot be used without signing in. */
  readonly onCancel: (() => void) | undefined;
}

export function SignIn({ onSignedIn, onCancel }: SignInProps): View {
  const [error, setError] = useState<string>();
  const [user, password] = [useRef<HTMLInputElement>(null), useRef<HTMLInputElement>(null)];
  /** Only the latest attempt counts, and none once the form is closed. */
  const attempt = useRef<NodeClient>(null);
  useEffect(() => {
    document.title = 'Sign in · Torc';
    user.current?.focus();
    return () => {
      attempt.current = null;
    };
  }, []);
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    setError(undefined);
    const client = new NodeClient({ user: user.current?.value || 'default', password: password.current?.value ?? '' });
    attempt.current = client;
    client.access().then(
      () => attempt.current === client && onSignedIn(client),
      (failure: unknown) => {
        if (attempt.current !== client) return;
        const isWrong = failure instanceof HttpError && failure.status === 401;
        setError(isWrong ? 'The password is wrong, or the user is unknown or disabled.' : failureText(failure));
      },
    );
  };
  return htmlElement(
    'main',
    'sign-in',
    htmlElement(
      'form',
      { class: 'card', onSubmit },
      htmlElement('img', { src: 'page/icon.svg', alt: '', width: 44, height: 44 }),
      htmlElement('h1', '', 'Sign in to Torc'),
      htmlElement('p', 'muted', 'The page is read-only, and shows what your user may see.'),
      textField('User', { ref: user, name: 'user', placeholder: 'default', autocomplete: 'username' }),
      textField('Password', { ref: password, name: 'password', type: 'password', autocomplete: 'current-password' }),
      error !== undefined && errorNote(error),
      htmlElement('button', { type: 'submit', class: 'primary' }, 'Sign in'),
      onCancel && button('Cancel', onCancel),
    ),
  );
}
