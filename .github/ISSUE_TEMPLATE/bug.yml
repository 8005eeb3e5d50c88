name: Bug report
description: RaftMQ does not do what its documentation says.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: Report a vulnerability privately, in the tab "Security". Remove passwords, tokens and keys from all that you paste.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: How can we repeat it?
      description: Commands or a short program. For the simulator or the chaos test, the commit and the seed are enough.
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Version
      description: The output of `raftmq --version`.
    validations:
      required: true
  - type: textarea
    id: environment
    attributes:
      label: Environment
      description: The number of nodes, how they are installed, the operating system, and the client library with its version.
  - type: textarea
    id: logs
    attributes:
      label: Logs
      description: The output of `raftmq cluster status`, and the logs of all nodes at the time of the problem.
      render: text
