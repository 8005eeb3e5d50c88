# Sets up a virtual host with the modules of community.rabbitmq that use the management API.
- hosts: localhost
  connection: local
  gather_facts: false
  vars:
    # Older versions of the collection manage virtual hosts, users and policies only with rabbitmqctl.
    has_all_modules: "{{ lookup('env', 'COLLECTION_VERSION') is version('1.6.0', '>=') }}"
    vhost: "{{ 'ansible' if has_all_modules else '/' }}"
    login: &login
      login_host: 127.0.0.1
      login_port: "{{ lookup('env', 'RAFTMQ_URLS').split()[0] | urlsplit('port') }}"
      login_user: guest
      login_password: guest
  tasks:
    - when: has_all_modules
      block:
        - community.rabbitmq.rabbitmq_vhost: { <<: *login, name: ansible }
        - community.rabbitmq.rabbitmq_user:
            <<: *login
            user: ansible
            password: secret
            tags: policymaker,monitoring
            permissions: [{ vhost: ansible, configure_priv: "^a", read_priv: ".*", write_priv: ".*" }]
            topic_permissions: [{ vhost: ansible, exchange: news, read_priv: ".*", write_priv: "^sport" }]
        - community.rabbitmq.rabbitmq_policy:
            <<: *login
            vhost: ansible
            name: short
            pattern: "^an.*"
            priority: 3
            tags: { max-length: 5, queue-mode: lazy }
    - community.rabbitmq.rabbitmq_exchange: { <<: *login, vhost: "{{ vhost }}", name: news, type: topic, internal: true }
    - community.rabbitmq.rabbitmq_queue:
        <<: *login
        vhost: "{{ vhost }}"
        name: sport
        message_ttl: 60000
        max_priority: 5
        dead_letter_exchange: dead
        arguments: { x-queue-mode: lazy }
    - community.rabbitmq.rabbitmq_binding:
        <<: *login
        vhost: "{{ vhost }}"
        name: news
        destination: sport
        destination_type: queue
        routing_key: "sport.#"
