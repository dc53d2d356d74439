/** The entry point of the page's script. */
import { h, render } from 'preact';
import { App } from './app.ts';

render(h(App, null), document.getElementById('app') ?? document.body);
