/** Decides between the sign-in form and the live page. */
import { h } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { SignInPolicy } from '../model.ts';
import type { View } from './elements.ts';
import { LiveDashboardPage } from './live-page.ts';
import { NodeClient } from './node-client.ts';
import { SignIn } from './sign-in.ts';

const ANONYMOUS = new NodeClient();

export function App(): View {
  const [signIn, setSignIn] = useState<SignInPolicy['signIn']>();
  /** Undefined while the sign-in form is shown. */
  const [client, setClient] = useState<NodeClient>();
  const begin = (need: SignInPolicy['signIn']): void => {
    setSignIn(need);
    setClient(need === 'required' ? undefined : ANONYMOUS);
  };
  // If the node does not answer, the live page says so, and asks for a user once the node demands one.
  useEffect(
    () =>
      void ANONYMOUS.access().then(
        (access) => begin(access.signIn),
        () => begin('none'),
      ),
    [],
  );
  if (signIn === undefined) return null;
  if (client === undefined) {
    return h(SignIn, { onSignedIn: setClient, onCancel: signIn === 'optional' ? () => begin(signIn) : undefined });
  }
  const signOut = { label: 'Sign out', run: () => begin(signIn) };
  const showForm = { label: 'Sign in', run: () => setClient(undefined) };
  return h(LiveDashboardPage, {
    // A new key discards everything that the previous user saw.
    key: String(client.isSignedIn),
    client,
    action: client.isSignedIn ? signOut : signIn === 'optional' ? showForm : undefined,
    onDenied: () => begin('required'),
  });
}
