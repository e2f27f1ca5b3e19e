//! Access to an endpoint from other tasks, such as the handlers of a router.

use std::net::IpAddr;
use std::sync::{Arc, mpsc};
use std::task::Waker;
use std::{fmt, io};

use futures_lite::{AsyncRead, AsyncWrite};
use http::{Request, Response};
use mles_connection::http::Refusal as HttpRefusal;

use crate::accept::{Entrance, Place};
use crate::endpoint::BoxedStream;
use crate::{Endpoint, Error, routed};

/// A function that runs on the endpoint's task.
pub(crate) type Call = Box<dyn FnOnce(&mut Endpoint) + Send>;

/// Lets other tasks use an [`Endpoint`], while one task awaits [`Endpoint::next`].
///
/// Get it from [`Endpoint::handle`]. It is `Clone`, `Send` and `Sync`, so it can be part of a router's
/// state.
#[derive(Clone)]
pub struct Handle {
    pub(crate) entrance: Arc<Entrance>,
    pub(crate) calls: mpsc::Sender<Call>,
    pub(crate) waker: Waker,
}

impl Handle {
    /// Serves a WebSocket request that your router has received from the address `client`. Return the
    /// response from your handler unchanged. It has status 101, or says what is wrong with the request.
    ///
    /// `upgraded` returns the connection after that response. The request becomes
    /// [`Join::request`](crate::Join::request), with the extensions that your middleware has added.
    /// It must use HTTP/1.1, and have at most 100 headers and 16 KiB.
    ///
    /// With axum or hyper, the handler is:
    ///
    /// ```ignore
    /// let upgrade = hyper::upgrade::on(&mut request);
    /// let upgraded = async { upgrade.await.map(|stream| TokioIo::new(stream).compat()) };
    /// handle.upgrade(client.ip(), request, upgraded)
    /// ```
    #[must_use = "the client waits for this response"]
    pub fn upgrade<B, S, E>(
        &self,
        client: IpAddr,
        request: Request<B>,
        upgraded: impl Future<Output = Result<S, E>> + Send + 'static,
    ) -> Response<String>
    where
        S: AsyncRead + AsyncWrite + Send + 'static,
        E: fmt::Display,
    {
        let Some((place, evicted)) = Place::admit(&self.entrance, client) else {
            return routed::refusal(HttpRefusal::Full);
        };
        if let Some(id) = evicted {
            _ = self.queue(move |endpoint| endpoint.evict(id));
        }

        let request = request.map(drop);
        let (response, role) = routed::respond(&place, &request);
        let Some(role) = role else {
            return response;
        };

        place.request.set(Some(Box::new(request)));
        let stream = async move {
            match upgraded.await {
                Ok(stream) => Ok::<BoxedStream, _>(Box::pin(stream)),
                Err(error) => Err(io::Error::other(error.to_string())),
            }
        };
        match self.queue(move |endpoint| endpoint.accept_upgraded(place, role, stream)) {
            Ok(()) => response,
            Err(_) => routed::refusal(HttpRefusal::ShuttingDown),
        }
    }

    /// Runs a function on the endpoint's task, and returns its result. For example, a handler can
    /// publish a message:
    ///
    /// ```
    /// # async fn ship(handle: mles_endpoint::Handle) -> Result<(), mles_endpoint::Error> {
    /// handle.call(|endpoint| endpoint.publish("orders", "shop", "shipped".into())).await??;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// The function runs within [`Endpoint::next`], so don't await this call in the loop around `next`.
    ///
    /// # Errors
    /// The endpoint was dropped before the function could run.
    pub async fn call<T: Send + 'static>(
        &self,
        function: impl FnOnce(&mut Endpoint) -> T + Send + 'static,
    ) -> Result<T, Error> {
        let (answer, result) = async_channel::bounded(1);
        self.queue(move |endpoint| _ = answer.try_send(function(endpoint)))?;
        result.recv().await.map_err(|_| Error::ShuttingDown)
    }

    fn queue(&self, call: impl FnOnce(&mut Endpoint) + Send + 'static) -> Result<(), Error> {
        let sent = self.calls.send(Box::new(call));
        self.waker.wake_by_ref();
        sent.map_err(|_| Error::ShuttingDown)
    }
}

impl fmt::Debug for Handle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Handle").finish_non_exhaustive()
    }
}
