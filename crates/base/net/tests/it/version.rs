//! Peers with another protocol version, or with none.

use ande_net::peer::{
    HEADER_PEER, HEADER_PROTOCOL, HEADER_SIGNATURE, PATH_HELLO, PATH_TRANSACTIONS,
    PROTOCOL_VERSION, PeerError, VersionMismatch,
};

use crate::{
    answers::impostor,
    fixture::{body, client, head, key, serve},
};

const OTHER_VERSIONS: [Option<u64>; 3] =
    [None, Some(PROTOCOL_VERSION - 1), Some(PROTOCOL_VERSION + 1)];
const REMEDY: &str = "run the same release on all nodes";

#[tokio::test]
async fn the_server_rejects_other_versions_and_names_the_remedy() {
    let (server, http) = (serve().await, reqwest::Client::new());
    let url = |path| server.target.url.join(path).unwrap();
    for version in OTHER_VERSIONS {
        for mut request in
            [http.get(url(PATH_HELLO)), http.post(url(PATH_TRANSACTIONS)).body(body())]
        {
            let signed = head(&body()).headers(&key(2)).into_iter();
            let version = version.map(|version| (HEADER_PROTOCOL, version.to_string()));
            for (name, value) in signed.filter(|(name, _)| *name != HEADER_PROTOCOL).chain(version)
            {
                request = request.header(name, value);
            }
            let response = request.send().await.unwrap();
            assert_eq!(response.status(), 400);
            assert_eq!(response.headers()[HEADER_PROTOCOL], PROTOCOL_VERSION.to_string());
            let text = response.text().await.unwrap();
            assert!(text.contains("protocol versions") && text.contains(REMEDY), "{text}");
        }
    }
    assert_eq!(server.node.count(), 0);
}

#[tokio::test]
async fn the_client_rejects_other_versions_and_names_the_remedy() {
    let peer = client(2);
    for version in OTHER_VERSIONS {
        // A node with a version rejects the request. A node without one signs a response.
        let (status, headers) = match version {
            Some(version) => (400, vec![(HEADER_PROTOCOL, version.to_string())]),
            None => {
                let signature = (HEADER_SIGNATURE, hex::encode(key(1).sign(b"response").0));
                (200, vec![(HEADER_PEER, hex::encode(key(1).id().0)), signature])
            }
        };
        let target = impostor(status, headers, Vec::new()).await;
        let hello = peer.hello(&target.url, target.node_id).await.map(drop);
        for result in [hello, peer.send_share(&target, vec![1]).await] {
            let error = result.unwrap_err();
            let expected = VersionMismatch(version);
            assert!(
                matches!(error, PeerError::WrongVersion { mismatch, .. } if mismatch == expected),
                "{error}"
            );
            assert!(error.to_string().contains(REMEDY), "{error}");
        }
    }
}
