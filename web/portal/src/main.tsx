import { render } from 'preact'

render(<h1>Portal</h1>, document.body)
